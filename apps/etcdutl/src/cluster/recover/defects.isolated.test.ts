/** Goal: the model of disasters notices a recovery that loses writes or repeats revisions. Method: plant one defect at a time. */
import { bumpAbove } from '@kv/base/revision-bump';
import { afterEach, expect, it, vi } from 'vitest';
import { runDisasters } from '../../testing/cluster-disasters.js';
import { draftNewHistory, type NewHistory } from '../folder/new-history.js';
import { rankCandidates } from '../plan/candidates.js';
import { unexaminedOf } from '../plan/unexamined.js';
import { rehearseApply } from '../remote/apply.js';
import { growthSince, watchBackup } from './growth.js';

vi.mock('@kv/base/revision-bump', { spy: true });
vi.mock('../folder/new-history.js', { spy: true });
vi.mock('../plan/unexamined.js', { spy: true });
vi.mock('../remote/apply.js', { spy: true });
vi.mock('./growth.js', { spy: true });
vi.mock('../plan/candidates.js', { spy: true });

const real = await vi.importActual<{ rankCandidates: typeof rankCandidates }>(
  '../plan/candidates.js',
);

const history = await vi.importActual<{ draftNewHistory: typeof draftNewHistory }>(
  '../folder/new-history.js',
);

const changingHistories = (change: (given: NewHistory) => Partial<NewHistory>) => () =>
  vi
    .mocked(draftNewHistory)
    .mockImplementation((draft, present, given) =>
      history.draftNewHistory(draft, present, { ...given, ...change(given) }),
    );

afterEach(() => vi.resetAllMocks());

const SURVIVES = 'every acknowledged write that a reachable copy has survives';

const DEFECTS: readonly (readonly [defect: string, invariant: string, plant: () => unknown])[] = [
  [
    'a survivor is preferred to the backup',
    SURVIVES,
    () =>
      vi.mocked(rankCandidates).mockImplementation((all, ...rest) => {
        const disks = all.filter(({ kind }) => kind === 'disk');
        return real.rankCandidates(disks.length > 0 ? disks : all, ...rest);
      }),
  ],
  [
    'the highest revision wins, whatever its term',
    SURVIVES,
    () =>
      vi.mocked(rankCandidates).mockImplementation((...args) => {
        const ranking = real.rankCandidates(...args);
        const current = ranking.current.toSorted(
          (a, b) => b.copy.last.revision - a.copy.last.revision,
        );
        return { ...ranking, current };
      }),
  ],
  [
    'the revision is not raised',
    'no revision repeats',
    () => vi.mocked(bumpAbove).mockReturnValue(0),
  ],
  // The remaining ones are the rules of release 0.8.0.
  [
    'silence is taken for a loss',
    'a write is lost only if the operator has named every machine that has it',
    () => {
      vi.mocked(unexaminedOf).mockReturnValue([]);
      vi.mocked(watchBackup).mockResolvedValue(undefined);
      vi.mocked(growthSince).mockResolvedValue(undefined);
    },
  ],
  [
    'a backup that grows is not noticed',
    'a quorum that writes the backup is replaced only knowingly',
    () => {
      vi.mocked(watchBackup).mockResolvedValue(undefined);
      vi.mocked(growthSince).mockResolvedValue(undefined);
    },
  ],
  [
    'the machines are asked for their plans after the members are stopped',
    'a refusal or a dry run changes nothing',
    () => vi.mocked(rehearseApply).mockResolvedValue(),
  ],
  [
    'a restore supersedes nothing',
    'an old member stops once it reaches the target',
    changingHistories(({ source }) =>
      'request' in source || !source.restore.recovered ? { superseded: [] } : {},
    ),
  ],
  [
    'only the folder knows the revocations',
    'a revoked certificate stays revoked',
    changingHistories(({ remains }) => ({ remains: { ...remains, revoked: [] } })),
  ],
];

it.each(DEFECTS)('notices that %s', { timeout: 120_000 }, async (_, invariant, plant) => {
  plant();
  // A defect may break another invariant in an earlier seed.
  let story = '';
  for (let seed = 1; seed <= 200 && !story.includes(`broken: ${invariant}`); seed++)
    story = await runDisasters(seed).then(() => '', String);
  expect(story).toContain(`broken: ${invariant}`);
});
