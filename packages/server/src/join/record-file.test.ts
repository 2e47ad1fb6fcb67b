import { mkdirSync, mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClusterId, MemberId } from '@kv/member';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { recordFile } from './record-file.js';

const RECORD = {
  clusterId: (2n ** 64n - 1n) as ClusterId,
  memberId: (2n ** 63n + 1n) as MemberId,
  peerUrls: ['http://x:2380'],
  clientUrls: ['http://a:2379'],
};

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'kv-join-'));
  mkdirSync(join(dataDir, 'member'));
});
afterEach(() => {
  rmSync(dataDir, { recursive: true });
});

it('keeps a record with exact IDs until it is removed', async () => {
  const records = recordFile(dataDir);
  expect(await records.read()).toBeUndefined();
  for (const record of [{ ...RECORD, memberId: undefined }, RECORD]) {
    await records.write(record);
    expect(await recordFile(dataDir).read()).toEqual(record);
  }
  await records.remove();
  await records.remove();
  expect(readdirSync(join(dataDir, 'member'))).toEqual([]);
});

it('ignores a write that a crash interrupted', async () => {
  const records = recordFile(dataDir);
  writeFileSync(
    `${records.path}.tmp`,
    '{"clusterId":"1","memberId":"2","peerUrls":["http://a-long-',
  );
  expect(await records.read()).toBeUndefined();
  await records.write(RECORD);
  expect(await records.read()).toEqual(RECORD);
});

it('reports a record that is cut off or malformed', async () => {
  const records = recordFile(dataDir);
  await records.write(RECORD);
  const text = readFileSync(records.path, 'utf8').trim();
  const cuts = Array.from({ length: text.length }, (_, length) => text.slice(0, length));
  for (const damaged of [...cuts, 'null', '{}', text.replace('8000', 'zzzz')]) {
    writeFileSync(records.path, damaged);
    await expect(records.read()).rejects.toThrow(`${records.path} is damaged`);
  }
});
