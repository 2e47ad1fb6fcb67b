/** Yields the parts of a listing, and closes it at its end or when the caller leaves the loop. */
import type { Listing } from './port.js';

export async function* partsOf<T>(listing: Listing<T>): AsyncGenerator<readonly T[], void> {
  try {
    for (let part = await listing.next(); part.length > 0; part = await listing.next()) yield part;
  } finally {
    await listing.close();
  }
}
