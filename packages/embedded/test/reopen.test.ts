/** Goal: what an application finds when it opens its store again. Method: real stores; the saved lease times are aged instead of waiting. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openEmbedded } from '../src/index.js';
import { folder } from './support.js';

interface Saved {
  readonly leases: readonly (readonly [id: string, remainingMs: number])[];
}

it('continues the time to live after a close, unless another run came in between', async () => {
  const dataDir = folder();
  const path = join(dataDir, 'member', 'lease-times.json');
  const saved = (): Saved => JSON.parse(readFileSync(path, 'utf8')) as Saved;
  const aged = (ms: number): string =>
    JSON.stringify({ ...saved(), leases: saved().leases.map(([id, left]) => [id, left - ms]) });
  const keysAfterOpen = async (): Promise<readonly string[]> => {
    await using client = await openEmbedded({ dataDir });
    return (await client.kv.get({ all: true })).kvs.map((kv) => kv.keyText());
  };
  {
    await using client = await openEmbedded({ dataDir });
    await client.kv.put('long', '', { ttlSeconds: 9_000 });
    await client.kv.put('short', '', { ttlSeconds: 1_000 });
  }
  const [first, outdated] = [saved(), aged(10_000_000)];
  expect(await keysAfterOpen()).toEqual(['long', 'short']);
  const second = new Map(saved().leases);
  expect(first.leases.map(([id, left]) => (second.get(id) ?? left) < left)).toEqual([true, true]);

  for (const ignored of [outdated, '{"term":']) {
    writeFileSync(path, ignored);
    expect(await keysAfterOpen()).toEqual(['long', 'short']);
  }
  writeFileSync(path, aged(2_000_000));
  expect(await keysAfterOpen()).toEqual(['long']);
});

it('gives advice for a damaged store that an application can follow', async () => {
  const dataDir = folder();
  await (await openEmbedded({ dataDir })).close();
  rmSync(join(dataDir, 'member', 'wal'), { recursive: true });
  const opening = openEmbedded({ dataDir });
  await expect(opening).rejects.toThrow('use another dataDir');
  await expect(opening).rejects.not.toThrow(/--\w+-dir|the others/);
});
