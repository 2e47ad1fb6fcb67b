/** A consistent view of a store, which can be read while its member keeps writing. */
import type { Names } from './keys.js';
import type { Listing, Pair, StorageEngine } from './port.js';

export interface Snapshot {
  readonly heads: Listing<Pair>;
  readonly tails: Listing<Pair>;
  readonly rows: Listing<Pair>;
  readonly state: Uint8Array | undefined;
}

/** Call it while no write is in progress. It is synchronous, so all listings then see the same state. */
export function openSnapshot(engine: StorageEngine, names: Names): Snapshot {
  return {
    heads: engine.pairs(...names.rangeOf('heads')),
    tails: engine.pairs(...names.rangeOf('tails')),
    rows: engine.pairs(...names.rangeOf('rows')),
    state: engine.get(names.state),
  };
}

export async function closeSnapshot({ heads, tails, rows }: Snapshot): Promise<void> {
  for (const listing of [heads, tails, rows]) await listing.close();
}
