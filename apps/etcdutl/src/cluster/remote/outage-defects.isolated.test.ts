/** Goal: the model of outages notices a command that has lost its check. Method: plant one defect at a time. */
import { afterEach, expect, it, vi } from 'vitest';
import { runOutages, type Chore } from '../../testing/cluster-outages.js';
import { descriptionOf, load, staleFileOf } from '../folder/render.js';
import { dataRefusal } from '../plan/data-refusals.js';
import { lossOf } from '../plan/majority.js';
import { planRecovery, replacementRefusal } from '../plan/operations.js';
import { planRollout } from '../plan/rollout.js';

vi.mock('../folder/render.js', { spy: true });
vi.mock('../plan/data-refusals.js', { spy: true });
vi.mock('../plan/majority.js', { spy: true });
vi.mock('../plan/operations.js', { spy: true });
vi.mock('../plan/rollout.js', { spy: true });

afterEach(() => vi.resetAllMocks());

const blindRule = (): unknown => vi.mocked(lossOf).mockReturnValue(undefined);
const blindRollout = (): unknown =>
  vi.mocked(planRollout).mockReturnValue({ refusals: [], warnings: [], hung: [] });

const DEFECTS: readonly (readonly [invariant: string, chore: Chore, plant: () => unknown])[] = [
  ['a lost quorum is announced', 'stop', blindRule],
  ['a lost quorum is announced', 'restart', blindRule],
  ['a refusal names the member', 'remove', blindRule],
  [
    'no fork beside a visible member',
    'recover',
    () =>
      vi.mocked(planRecovery).mockImplementation((_, name) => ({
        names: [name],
        notes: ['Warning: m1 to m5 may be a second cluster: m2 m3 m4'],
      })),
  ],
  [
    'a healthy voter is kept',
    'replace',
    () => vi.mocked(replacementRefusal).mockReturnValue(undefined),
  ],
  [
    'another cluster keeps its machine',
    'mistype',
    () => vi.mocked(dataRefusal).mockReturnValue(undefined),
  ],
  ['a new machine gets every revocation', 'old copy', blindRollout],
  [
    'a merge loses no revocation',
    'merge',
    () => {
      vi.mocked(load).mockImplementation(descriptionOf);
      vi.mocked(staleFileOf).mockReturnValue(undefined);
    },
  ],
];

it.each(DEFECTS)(
  'breaks "%s" with a defect in %s',
  { timeout: 120_000 },
  async (invariant, chore, plant) => {
    plant();
    await expect(runOutages(1, 20, [chore])).rejects.toThrow(`with "${invariant}`);
  },
);
