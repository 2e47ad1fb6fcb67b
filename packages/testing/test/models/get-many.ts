/** The model of `getMany`. Writers change the first and the last of many keys together, while readers read all of them in more than one request. */
import { KvError, put } from '@kv/client';
import { expect } from 'vitest';
import type { AppProcess, Model, World } from './world.js';

const KEYS = ['first', ...Array.from({ length: 127 }, (_, n) => `missing/${n}`), 'last'];

/** A read shows one revision, which is not older than any write that was acknowledged before the read began. */
export function getMany(world: World): Model {
  let acknowledged = { era: 0, revision: 0 };
  let writeCount = 0;
  let readCount = 0;
  const write = async (process: AppProcess): Promise<void> => {
    const stamp = String(writeCount++);
    // The end of the lease deletes both keys at one revision too.
    const options = world.random() < 0.5 ? { lease: await process.session() } : {};
    const then = [put('first', stamp, options), put('last', stamp, options)];
    const { revision } = await process.client.kv.transact({ then });
    if (world.era > acknowledged.era || revision > acknowledged.revision)
      acknowledged = { era: world.era, revision };
  };
  const read = async ({ client }: AppProcess): Promise<void> => {
    const before = acknowledged;
    const { revision, kvs } = await client.kv.getMany(KEYS).catch((error: unknown) => {
      world.check(error instanceof KvError && error.outcome === 'definite', String(error));
      throw error;
    });
    const [first, last] = [kvs[0], kvs.at(-1)];
    world.check(kvs.length === KEYS.length, `${kvs.length} results`);
    world.check(first?.text() === last?.text(), `read ${first?.text()} with ${last?.text()}`);
    world.check((last?.modRevision ?? 0) <= revision, `a pair is newer than revision ${revision}`);
    world.check(before.era < world.era || revision >= before.revision, `${revision} is stale`);
    readCount += 1;
  };
  return {
    start: (process) => {
      process.loop(async () => {
        await process.pause(4_000);
        const calls = [read(process), write(process).then(() => write(process)), read(process)];
        await Promise.allSettled(calls);
        await Promise.all(calls);
      });
    },
    finish: async () => {
      await world.cluster.advance('5s');
      expect(readCount).toBeGreaterThan(20);
    },
  };
}
