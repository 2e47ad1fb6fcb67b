/** Fills a store with objects, and checks later that it holds what was acknowledged. */
import { kvService, RangeRequest, TxnRequest } from '@kv/proto';
import type { RpcClient } from '../rpc-client.js';
import type { Objects } from './objects.js';

const PUTS_PER_TXN = 100;

async function inParallel<T>(
  items: Iterable<T>,
  lanes: number,
  use: (item: T) => Promise<void>,
): Promise<void> {
  const iterator = items[Symbol.iterator]();
  const lane = async (): Promise<void> => {
    for (let next = iterator.next(); next.done !== true; next = iterator.next())
      await use(next.value);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}

export function* everyNth(count: number, step: number): Generator<number, void> {
  for (let n = 0; n < count; n += step) yield n;
}

export function loadObjects(client: RpcClient, objects: Objects): Promise<void> {
  return inParallel(everyNth(objects.count, PUTS_PER_TXN), 16, async (first) => {
    const end = Math.min(objects.count, first + PUTS_PER_TXN);
    const success = Array.from({ length: end - first }, (_, i) => {
      const value = {
        key: Buffer.from(objects.keyOf(first + i)),
        value: objects.valueOf(first + i, 0),
      };
      return { request: { $case: 'requestPut', value } } as const;
    });
    const { header } = await client.unary(kvService.txn, TxnRequest.create({ success }));
    objects.modRevisions.fill(Number(header?.revision), first, end);
  });
}

/** Rejects unless the store has exactly the objects, and those with these numbers have their acknowledged values. A write to one of `uncertain` may have been applied without a response. */
export async function checkObjects(
  client: RpcClient,
  objects: Objects,
  numbers: Iterable<number>,
  uncertain: ReadonlySet<number> = new Set(),
): Promise<void> {
  const all = {
    key: Buffer.from('/registry/'),
    rangeEnd: Buffer.from('/registry0'),
    countOnly: true,
    serializable: true,
  };
  const { count } = await client.unary(kvService.range, RangeRequest.create(all));
  if (Number(count) !== objects.count)
    throw new Error(`the store has ${count} of ${objects.count} objects`);
  await checkValues(client, objects, numbers, uncertain);
}

/** Like `checkObjects`, for a store that may have other keys too. */
export async function checkValues(
  client: RpcClient,
  objects: Objects,
  numbers: Iterable<number>,
  uncertain: ReadonlySet<number> = new Set(),
): Promise<void> {
  await inParallel(numbers, 64, async (n) => {
    const key = objects.keyOf(n);
    const request = RangeRequest.create({ key: Buffer.from(key), serializable: true });
    const [kv] = (await client.unary(kvService.range, request)).kvs;
    const modRevision = Number(kv?.modRevision);
    if (uncertain.has(n) && modRevision > (objects.modRevisions[n] ?? 0)) {
      objects.modRevisions[n] = modRevision;
      objects.versions[n] = (objects.versions[n] ?? 0) + 1;
    }
    const isRight =
      kv !== undefined && objects.valueOf(n, objects.versions[n] ?? 0).equals(kv.value);
    if (!isRight || modRevision !== objects.modRevisions[n])
      throw new Error(`${key} is not what was acknowledged`);
  });
}
