/** `snapshot dump --versions-of` and `--changes-of`: the versions of some keys that a store still holds. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Key, MvccStore, Revision, StoredKeyValue } from '@kv/mvcc';
import { KeyValue } from '@kv/proto/kv';
import { failure } from '../utility.js';

const REVISIONS_PER_STEP = 4096;
const KEYS_PER_STEP = 1024;

export interface VersionsRequest {
  /** One character per byte. */
  readonly key: string;
  /** Whether to write the changes of all keys that contain `key`. */
  readonly isPart?: boolean;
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
  { key, isPart, first }: VersionsRequest,
  write: (line: string) => void,
): Promise<void> {
  const print = (record: Readonly<Record<string, string | number>>): void => {
    const texts = Object.entries(record).map(([name, value]) => [name, String(value)]);
    write(`${JSON.stringify(Object.fromEntries(texts))}\n`);
  };
  const from = Math.min(to, Math.max(1, store.compactRevision, first ?? 0));
  print({ first: first ?? from, from, to });
  if (isPart === true) {
    for await (const { type, kv } of changesOf(store, from as Revision, to as Revision, key)) {
      const pair = KeyValue.decode(kv.encoded);
      print({
        type,
        revision: Number(pair.modRevision),
        key_base64: Buffer.from(pair.key).toString('base64'),
        value_base64: Buffer.from(pair.value).toString('base64'),
        ...(pair.lease !== 0n && { lease: pair.lease.toString(16) }),
      });
    }
    return;
  }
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

/** Yields the pairs at `from` as puts, and then the later events in order. */
async function* changesOf(
  store: MvccStore,
  from: Revision,
  to: Revision,
  part: string,
): AsyncGenerator<{ readonly type: 'put' | 'delete'; readonly kv: StoredKeyValue }> {
  const range = { type: 'from', start: '' as Key } as const;
  const view = store.read(from);
  if (view.type !== 'view') throw failure(`revision ${from} cannot be read`);
  for (const cursor = view.cursor(range, { keysOnly: false }); !cursor.done;) {
    await nextTurn();
    for (const kv of cursor.next(KEYS_PER_STEP))
      if (kv.key.includes(part)) yield { type: 'put', kv };
  }
  if (from === to) return;
  const cursor = store.history({ range, from: (from + 1) as Revision, to });
  for (;;) {
    await nextTurn();
    const batch = cursor.next();
    if ('type' in batch) throw failure(`the history after revision ${from} cannot be read`);
    yield* batch.events.filter(({ kv }) => kv.key.includes(part));
    if (batch.done) return;
  }
}
