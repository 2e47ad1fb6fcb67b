/**
 * What history, undo, export and import need of a cluster. The files of this folder import nothing from outside it but `@kv/wire`, so that they also
 * run in a browser.
 */
import type { Span } from '@kv/wire/spans';

export { keyAfter, spanOfPrefix } from '@kv/wire/spans';
export type { Span };

/** A key or a value, with one character per byte. Such strings compare in the order of the store. */
export type Bytes = string;

/** What a put stores. `lease` is 0 for none. */
export interface Content {
  readonly value: Bytes;
  readonly lease: bigint;
}

export interface Pair extends Content {
  readonly key: Bytes;
  readonly modRevision: bigint;
  readonly version: bigint;
}

/** One planned write. An undefined content means that the key does not exist. */
export interface Step {
  readonly key: Bytes;
  /** The key's mod_revision when the plan was made, or 0 if it did not exist. The write happens only while that still holds. */
  readonly guard: bigint;
  readonly before: Content | undefined;
  readonly after: Content | undefined;
}

/** The result of a write. With every type but `written` and `unknown`, nothing was written. */
export type WriteResult =
  | { readonly type: 'written' | 'conflict' }
  | { readonly type: 'tooLarge' | 'leaseGone' | 'unknown'; readonly error: unknown };

/** Reads are linearizable, and revision 0 is the current one. Methods reject with any failure that their result cannot express. */
export interface Store {
  get(key: Bytes, revision: bigint): Promise<Pair | undefined>;
  /** Returns the pair of each key, in the same order, with as few requests as the server's limits allow. */
  getEach(keys: readonly Bytes[], revision: bigint): Promise<readonly (Pair | undefined)[]>;
  page(
    span: Span,
    revision: bigint,
    limit: number,
    keysOnly: boolean,
  ): Promise<{ readonly pairs: readonly Pair[]; readonly more: boolean }>;
  hasLease(id: bigint): Promise<boolean>;
  /** Makes all steps in one transaction if every guard holds. */
  write(steps: readonly Step[]): Promise<WriteResult>;
}

export const isSame = (a: Content | undefined, b: Content | undefined): boolean =>
  a?.value === b?.value && a?.lease === b?.lease;

/** The bytes of keys and values that the request for a step carries. The key is in the comparison and in the write. */
export const requestBytes = ({ key, after }: Step): number =>
  2 * key.length + (after?.value.length ?? 0);
