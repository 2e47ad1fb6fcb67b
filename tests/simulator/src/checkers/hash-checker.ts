/**
 * Checks that members have identical data: the same KV hash at the same revision, and the same rows in all other
 * replicated buckets.
 */
import type { Backend } from '@kv/mvcc';
import type { HashKVResponse } from '@kv/proto';
import { Violation } from '../violation.js';

/**
 * The buckets with replicated state other than keys. `meta` is left out, because its compaction progress differs until
 * the last compaction has finished on every member.
 */
const BUCKETS: readonly string[] = [
  'lease',
  'alarm',
  'cluster',
  'members',
  'members_removed',
  'auth',
  'authUsers',
  'authRoles',
];

export class HashChecker {
  /**
   * The first hash that was reported for each pair of revision and compact revision, and the member that reported it.
   */
  readonly #hashes = new Map<string, { readonly hash: number; readonly who: string }>();
  readonly #fail: (violation: Violation) => void;

  constructor(fail: (violation: Violation) => void) {
    this.#fail = fail;
  }

  told(who: string, { hash, hashRevision, compactRevision }: HashKVResponse): void {
    const at = `revision ${hashRevision} compacted at ${compactRevision}`;
    const known = this.#hashes.get(at);
    if (known === undefined) this.#hashes.set(at, { hash, who });
    else if (known.hash !== hash) {
      const text = `${who} hashes ${at} to ${hash}, ${known.who} to ${known.hash}`;
      this.#fail(new Violation('correctness', 'state-hash', text));
    }
  }
}

/** Returns, as text, the rows of a store that must be the same on every member. */
export function rowsOf(backend: Backend): ReadonlyMap<string, string> {
  const rows = new Map<string, string>();
  for (const bucket of BUCKETS) {
    for (const { key, value } of backend.scanRows(bucket, undefined, Number.MAX_SAFE_INTEGER)) {
      const name = `${bucket}/${Buffer.from(key).toString('latin1')}`;
      rows.set(name, Buffer.from(value).toString('latin1'));
    }
  }
  return rows;
}

/** Returns the name of the first row in which two stores differ, or undefined if they are equal. */
export function findDifference(
  a: ReadonlyMap<string, string>,
  b: ReadonlyMap<string, string>,
): string | undefined {
  return [...new Set([...a.keys(), ...b.keys()])].find((name) => a.get(name) !== b.get(name));
}
