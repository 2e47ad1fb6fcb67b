/**
 * Records which generation of the store in an engine is current. A single write switches from one generation to the
 * next.
 */
import { corruptError } from '@kv/mvcc/backend';
import { CURRENT_KEY, Names } from './keys.js';
import { partsOf } from './listing.js';
import type { StorageEngine } from './port.js';

/** Returns the current generation, or 0 if there is none yet. */
export function findGeneration(engine: StorageEngine, where: string): number {
  const value = engine.get(CURRENT_KEY);
  if (value === undefined) return 0;
  if (value.length !== 4) throw corruptError(where, 'it does not say which store is in it');
  return new DataView(value.buffer, value.byteOffset, value.length).getUint32(0);
}

export async function useGeneration(engine: StorageEngine, generation: number): Promise<void> {
  const value = new Uint8Array(4);
  new DataView(value.buffer).setUint32(0, generation);
  await engine.write([{ key: CURRENT_KEY, value }]);
}

/**
 * Yields the engine's keys of all other generations: those that were replaced, and one that a crash has left
 * incomplete.
 */
export async function* namesToRemove(
  engine: StorageEngine,
  { generation }: Names,
): AsyncGenerator<readonly Uint8Array[], void> {
  const [start, end] = new Names(generation).range;
  const [first] = new Names(1).range;
  const last = Uint8Array.of(0xff, 0xff, 0xff, 0xff);
  yield* partsOf(engine.keys(first, start));
  yield* partsOf(engine.keys(end, last));
}
