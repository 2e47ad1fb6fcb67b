/** Goal: the model of disasters notices a recovery that loses writes or repeats revisions. Method: plant one defect at a time. */
import { afterEach, expect, it, vi } from 'vitest';
import { runDisasters } from '../../testing/cluster-disasters.js';
import { withBump } from '../folder/restore.js';
import { rankCandidates } from '../plan/candidates.js';

vi.mock('../folder/restore.js', { spy: true });
vi.mock('../plan/candidates.js', { spy: true });

const real = await vi.importActual<{ rankCandidates: typeof rankCandidates }>(
  '../plan/candidates.js',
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
    () =>
      vi
        .mocked(withBump)
        .mockImplementation(({ restore }) => Promise.resolve({ restore, lines: [] })),
  ],
];

it.each(DEFECTS)('notices that %s', { timeout: 120_000 }, async (_, invariant, plant) => {
  plant();
  const campaign = async (): Promise<void> => {
    for (let seed = 1; seed <= 200; seed++) await runDisasters(seed);
  };
  await expect(campaign()).rejects.toThrow(`broken: ${invariant}`);
});
