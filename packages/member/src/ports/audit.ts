/**
 * The interface to the audit log, which records who changed what and whose requests were denied. It is a separate file
 * because the Raft log is discarded over time. It never contains values, passwords or tokens.
 */

/** A key in an audit record: a string if the key is valid UTF-8, otherwise Base64. */
export type AuditedKey = string | { readonly base64: string };

/**
 * A single key, or the range from `from` (inclusive) to `to` (exclusive). Without `to`, the range has no upper bound.
 */
export type AuditedKeys = AuditedKey | { readonly from: AuditedKey; readonly to?: AuditedKey };

export interface AuditRecord {
  /** The name of the user who made the request, or undefined if the caller is not a known user. */
  readonly user: string | undefined;
  readonly address: string;
  /** The gRPC method, such as `etcdserverpb.KV/Put`. */
  readonly method: string;
  /** The keys and key ranges that the request names. */
  readonly keys: readonly AuditedKeys[];
  /** The users and roles that the request names. */
  readonly names: readonly string[];
  /** The revision in the response header, or undefined if the response has none or the record is `unchanged`. */
  readonly revision: number | undefined;
  /** `ok`, or the error message. A backup also gets a record with `started` when it begins. */
  readonly outcome: string;
  /** Present if a key, a name or the list of keys was shortened to limit the size of the record. */
  readonly truncated?: true;
  /** Present if a transaction or a deletion succeeded without changing a key. */
  readonly unchanged?: true;
}

export interface AuditLog {
  /** Appends a record to the audit log. It must not throw. */
  record(record: AuditRecord): void;
}
