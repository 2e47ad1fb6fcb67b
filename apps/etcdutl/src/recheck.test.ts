/** Goal: `recheck` withdraws the finding `damaged` from an intact store, and nothing else. Method: real data directories. */
import { existsSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { openStore } from '@kv/engine';
import { Member } from '@kv/member';
import { seededRandom } from '@kv/member/testing';
import { damageStore } from '@kv/mvcc/testing';
import { expect, it, onTestFinished } from 'vitest';
import { configOf, kvutl, makeMember, newFolder } from './testing/directories.js';

const DAMAGED = '{"kind":"damaged","evidence":"database disk image is malformed"}';

async function condemned(finding: string) {
  const folder = newFolder();
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  const dataDir = join(folder, 'data');
  await makeMember(dataDir);
  const file = join(dataDir, 'member/finding.json');
  writeFileSync(file, finding);
  const recheck = async () => ({
    ...(await kvutl('recheck', '--data-dir', dataDir, '--timeout=1ms')),
    isKept: existsSync(file),
  });
  return { dataDir, path: join(dataDir, 'member/snap/db'), recheck };
}

it('is named by the refusal, lets an intact member start, and leaves a running one alone', async () => {
  const { dataDir, recheck } = await condemned(DAMAGED);
  await expect(Member.open(configOf(dataDir))).rejects.toThrow(
    `kvutl recheck --data-dir=${dataDir}`,
  );
  expect(await recheck()).toMatchObject({ code: 0, isKept: false });
  expect(await recheck()).toMatchObject({ code: 0 });
  await using _member = await Member.open(configOf(dataDir));
  expect(await recheck()).toMatchObject({ code: 2 });
});

it.each(['{"kind":"differs"}', '{"kind":"rolled-back"}', '{"kind":"dam'])(
  'keeps the finding %s',
  async (finding) => {
    const { recheck } = await condemned(finding);
    expect(await recheck()).toMatchObject({ code: 1, isKept: true });
  },
);

it.each(['a bit of a value', 'a lost record', 'a lost row'] as const)(
  'keeps the finding for %s',
  async (kind) => {
    const { path, recheck } = await condemned(DAMAGED);
    const backend = await openStore(path);
    damageStore(backend, kind, seededRandom(1));
    await backend.close();
    expect(await recheck()).toMatchObject({ code: 1, isKept: true });
  },
);

it('keeps the finding for a malformed page, and for a store that is empty or gone', async () => {
  const { path, recheck } = await condemned(DAMAGED);
  writeFileSync(path, readFileSync(path).fill(0xff, 2 * 4096, 3 * 4096));
  expect(await recheck()).toMatchObject({ code: 1, isKept: true });
  truncateSync(path);
  expect(await recheck()).toMatchObject({ code: 1, isKept: true });
  rmSync(path);
  expect(await recheck()).toMatchObject({ code: 1, isKept: true });
});
