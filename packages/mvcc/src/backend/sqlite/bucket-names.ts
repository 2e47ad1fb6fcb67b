/** Lists the buckets of an SQLite database by asking for one name after the other, which avoids a scan of all rows. */
import { corruptError } from '../../errors.js';

/**
 * `next` returns the first bucket name that sorts after its argument, if there is one. `where` names the store in
 * errors.
 */
export function listBuckets(where: string, next: (after: string) => unknown): string[] {
  const names = new Set<string>();
  for (let name = next(''); typeof name === 'string'; name = next(name)) {
    // A damaged bucket name may be invalid UTF-8. Its decoded form can sort below the stored bytes, so the search for
    // the next name would return the same bucket forever.
    if (names.has(name)) throw corruptError(where, `the name of bucket ${name} is damaged`);
    names.add(name);
  }
  return [...names];
}
