/** `snapshot dump --versions-of`: the versions of one key that a store still holds. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Key, MvccStore, Revision } from '@kv/mvcc';
import { KeyValue } from '@kv/proto/kv';

const REVISIONS_PER_STEP = 4096;

export interface VersionsRequest {
  /** One character per byte. */
  readonly key: string;
  /** The oldest revision that `--at` accepts for a continuous backup. For a snapshot, that is the oldest one of its store. */
  readonly first?: number;
}

/**
 * Writes a header with the revisions that were searched, and then a line for each version, newest first. Each has the first and the last
 * revision at which it was current.
 */
export async function writeVersions(
  store: MvccStore,
  to: number,
  { key, first }: VersionsRequest,
  write: (line: string) => void,
): Promise<void> {
  const print = (record: Readonly<Record<string, string | number>>): void => {
    const texts = Object.entries(record).map(([name, value]) => [name, String(value)]);
    write(`${JSON.stringify(Object.fromEntries(texts))}\n`);
  };
  const from = Math.min(to, Math.max(1, store.compactRevision, first ?? 0));
  print({ first: first ?? from, from, to });
  for (let at = to, steps = 1; at >= from; at--, steps++) {
    // A signal is handled only between iterations of the event loop.
    if (steps % REVISIONS_PER_STEP === 0) await nextTurn();
    const view = store.read(at as Revision);
    const pair = view.type === 'view' ? view.get(key as Key) : undefined;
    if (pair === undefined) continue;
    const { value, modRevision } = KeyValue.decode(pair.encoded);
    print({
      from: Number(modRevision),
      to: at,
      value_base64: Buffer.from(value).toString('base64'),
    });
    at = Number(modRevision);
  }
}
