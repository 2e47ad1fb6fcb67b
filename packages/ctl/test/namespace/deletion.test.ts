/** The search of a backup for the last revision before a deletion, and the wording of kvutl's log. */
import { expect, it } from 'vitest';
import { errorOfKvutl, predecessorWarning, reworded } from '../../src/namespace/backup.js';
import { refusalOfPoint } from '../../src/namespace/deletion.js';
import { Refusal } from '../../src/namespace/objects.js';
import { DELETING, SHOP, stored } from './cluster.js';

const [, TERMINATING] = stored('Namespace', 'shop', DELETING);
const VERSIONS = [
  { from: 5020n, to: 5029n, value: TERMINATING },
  { from: 5001n, to: 5019n, value: TERMINATING },
  { from: 10n, to: 5000n, value: SHOP[1] },
];

/** The backup begins at `first`, and each of its states holds `depth` earlier revisions. */
async function search(
  first: bigint,
  depth: bigint,
  start: bigint,
  name = 'shop',
  isNewest = true,
): Promise<string> {
  let reads = 0;
  const refusal = await refusalOfPoint(
    name,
    (to = start) => {
      expect([to >= first, ++reads < 30]).toEqual([true, true]);
      const from = to - depth > first ? to - depth : first;
      const versions = (name === 'shop' ? VERSIONS : [])
        .filter((version) => version.from <= to && version.to >= from)
        .map((version) => ({ ...version, to: version.to < to ? version.to : to }));
      return Promise.resolve({ first, from, to, versions });
    },
    isNewest,
  );
  return refusal.message;
}

it.each([0n, 7n, 100n, 10_000n])(
  'names the revision if a state holds %d earlier ones',
  async (depth) => {
    for (const start of [5001n, 5025n, 5030n, 5100n, 9000n]) {
      expect(await search(1n, depth, start)).toContain('Give --to 5000, the last revision');
      expect(await search(5000n, depth, start)).toContain('Give --to 5000, the last revision');
    }
  },
);

it('says that a snapshot does not reach back far enough, and advises no time', async () => {
  for (const first of [5001n, 5025n, 5050n]) {
    const message = await search(first, 10_000n, 5100n);
    expect(message).toContain(`begins at revision ${first}, and does not reach back`);
    expect(message).not.toContain('time');
  }
});

it('gives up on an unknown name after a few replays of a long backup', async () => {
  expect(await search(1n, 100n, 10_000_000n, 'typo')).toContain('sampled back to 1');
});

it("rewords kvutl's lines", () => {
  const fields = '{"history": "h", "entry": 9, "revision": 7}';
  expect(reworded(`2030-01-31T12:00:00Z\tinfo\tkvutl\tchose a restore point\t${fields}`)).toBe(
    "The restore point is revision 7 of the backup's history h.",
  );
  expect(reworded('Error: Give --at a revision')).toBe('Error: Give --to a revision');
});

it('advises no older backup for a point before the namespace was created, or for a wrong name', async () => {
  for (const first of [1n, 3n]) {
    expect(await search(first, 10_000n, 5n, 'shop', false)).toMatch(/created later.*without --to/);
  }
  expect(await search(1n, 10_000n, 9000n, 'typo')).toMatch(/Check the name in --namespace$/);
  expect(await search(5001n, 10_000n, 5025n, 'shop', false)).toContain('use an older backup');
});

it('names the last intact revision of an earlier namespace with the same name', async () => {
  const [, value] = stored('Namespace', 'shop', { metadata: { uid: 'new' } });
  const current = [
    { from: 5200n, to: 6000n, value },
    { from: 5100n, to: 5199n, value },
  ];
  const warning = (versions: typeof VERSIONS): Promise<string> =>
    predecessorWarning('shop', 'new', 6000n, () =>
      Promise.resolve({ first: 1n, from: 1n, to: 6000n, versions }),
    );
  expect(await warning([...current, ...VERSIONS])).toContain('give --to 5000,');
  expect(await warning(current)).toBe('');
  const failing = (): Promise<never> => Promise.reject(new Refusal('failed'));
  expect(await predecessorWarning('shop', 'new', 6000n, failing)).toContain(
    'could not be searched',
  );
});

it("reports kvutl's error as the only one", () => {
  expect(errorOfKvutl(['Error: no such revision.', 'Hint: Give --to 5.']).message).toBe(
    'no such revision. Nothing was written\nHint: Give --to 5.',
  );
});
