/** The audit rule that each method declares: which of its calls are recorded, and which keys and names a record lists. */
import type { KeyRange } from '@kv/mvcc';

/** The keys, and the names of users, roles or features, that a request refers to. It never includes values, passwords or hashes. */
export interface AuditSubjects {
  readonly ranges: Iterable<KeyRange>;
  readonly names: readonly string[];
}

/** Decodes the subjects (keys and names) from an encoded request. It may throw if the request is malformed. */
export type SubjectsReader = (request: Uint8Array) => AuditSubjects;

export interface AuditRule {
  /**
   * Calls that access control refuses are always recorded. With `refusals`, nothing else is; this is for methods that only read. With
   * `all`, every call is. A function decides for each encoded request whether to record it, and may throw if the request is malformed.
   */
  readonly record: 'all' | 'refusals' | ((request: Uint8Array) => boolean);
  readonly subjects: SubjectsReader | 'none';
  /** For a method that can succeed without writing: decides from a whole encoded response whether the call has written. */
  readonly hasWritten?: (response: Uint8Array) => boolean;
}

/** A bidirectional stream has no single request or outcome, so only its refusals can be recorded. */
export interface BidiAuditRule extends AuditRule {
  readonly record: 'refusals';
}

/** With `all`, the start and the end of each stream are recorded. These two records list no keys or names. */
export type ServerStreamAuditRule =
  | BidiAuditRule
  | { readonly record: 'all'; readonly subjects: 'none' };

export const NO_SUBJECTS: AuditSubjects = { ranges: [], names: [] };

/** Returns whether the rule records this request even if it is not refused. A function rule does not record a malformed request. */
export function isRecorded({ record }: AuditRule, request: Uint8Array): boolean {
  if (typeof record === 'string') return record === 'all';
  try {
    return record(request);
  } catch {
    return false;
  }
}

/** Returns the subjects (keys and names) of a request. A malformed request has none. */
export function subjectsOf({ subjects }: AuditRule, request: Uint8Array): AuditSubjects {
  if (subjects === 'none') return NO_SUBJECTS;
  try {
    return subjects(request);
  } catch {
    return NO_SUBJECTS;
  }
}
