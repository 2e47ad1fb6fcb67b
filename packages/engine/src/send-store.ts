/** Splits a snapshot of a store into parts, for the writer of a copy. */
import type { RowAddress } from '@kv/mvcc';
import { decodeState } from './contents.js';
import type { ImageRequest, ImageRun } from './image-protocol.js';
import { idOf, placeOf, textOf } from './keys.js';
import type { Listing, Pair } from './port.js';
import { rowPlace } from './rows.js';
import type { Snapshot } from './snapshot.js';

/** The size of one part. The copy can be stopped between parts. */
const PART_BYTES = 4 * 1024 * 1024;
const PART_ROWS_MAX = 10_000;

/** Sends one part. The next one follows when the promise has resolved. */
export type Send = (part: ImageRequest) => Promise<void>;

/** Sends the whole store, and returns the values of the `wanted` rows as the copy has them. */
export async function sendStore(
  snapshot: Snapshot,
  wanted: readonly RowAddress[],
  send: Send,
): Promise<readonly (Uint8Array | undefined)[]> {
  const places = wanted.map(({ bucket, key }) => rowPlace(bucket, textOf(key)));
  const found = new Map<string, Uint8Array>();
  const { format } = decodeState(snapshot.state ?? new Uint8Array(0), 'the store');
  await send({ type: 'format', format });
  // The rows come first, because the set of features among them says whether the copy compresses its values.
  await sendRows(
    snapshot,
    (place, value) => {
      if (places.includes(place)) found.set(place, value);
    },
    send,
  );
  await sendRuns(snapshot, send);
  await send({ type: 'end' });
  return places.map((place) => found.get(place));
}

async function sendRuns({ heads, tails }: Snapshot, send: Send): Promise<void> {
  const tailsOf = singly(tails);
  let runs: ImageRun[] = [];
  let bytes = 0;
  for await (const { key, value } of singly(heads)) {
    // Each run has both, so they come in the same order.
    const tail = await tailsOf.next();
    if (tail.done === true) break;
    runs.push({ id: idOf(key), heads: value, tails: tail.value.value });
    bytes += value.length + tail.value.value.length;
    if (bytes < PART_BYTES) continue;
    await send({ type: 'runs', runs });
    runs = [];
    bytes = 0;
  }
  await send({ type: 'runs', runs });
}

async function sendRows(
  snapshot: Snapshot,
  see: (place: string, value: Uint8Array) => void,
  send: Send,
): Promise<void> {
  let rows: (readonly [string, Uint8Array])[] = [];
  for await (const { key, value } of singly(snapshot.rows)) {
    const place = placeOf(key);
    see(place, value);
    rows.push([place, value]);
    if (rows.length < PART_ROWS_MAX) continue;
    await send({ type: 'rows', rows });
    rows = [];
  }
  await send({ type: 'rows', rows });
}

/** Yields the pairs one by one, and leaves the listing open. */
async function* singly(listing: Listing<Pair>): AsyncGenerator<Pair, void> {
  for (let part = await listing.next(); part.length > 0; part = await listing.next()) yield* part;
}
