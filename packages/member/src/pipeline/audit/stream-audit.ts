/**
 * Writes the audit records for the streams of one method. No stream changes keys, so most methods record only refusals. Snapshot also
 * records the start and the end of each stream, because a snapshot discloses all data.
 */
import type { KeyRange } from '@kv/mvcc';
import type { StreamCall } from '@kv/rpc';
import type { AuditLog } from '../../ports/audit.js';
import type { Caller } from '../../requests/caller.js';
import { subjectsOf, type AuditRule, type AuditSubjects } from './audit-rule.js';
import { boundedRecord } from './bounded-record.js';

type Stream = Pick<StreamCall, 'peer'> & { readonly caller: Caller | undefined };

export class StreamAudit {
  /** Whether the start and the end of each stream are recorded. */
  readonly recordsAll: boolean;
  /** Whether audit records list keys or names from the client's last message, which the stream must therefore keep. */
  readonly needsRequest: boolean;
  readonly #method: string;
  readonly #rule: AuditRule;
  readonly #log: AuditLog;

  /** `method` is the method's full name, such as `etcdserverpb.Watch/Watch`. */
  constructor(method: string, rule: AuditRule, log: AuditLog) {
    this.recordsAll = rule.record === 'all';
    this.needsRequest = rule.subjects !== 'none';
    this.#method = method;
    this.#rule = rule;
    this.#log = log;
  }

  /** Writes one record for the stream. `request` is the client's last message. */
  record(stream: Stream, request: Uint8Array, outcome: string): void {
    this.#record(stream, subjectsOf(this.#rule, request), outcome);
  }

  /** Records that access to a key range was refused while the stream stays open, as when a single watcher is refused. */
  recordRange(stream: Stream, range: KeyRange, outcome: string): void {
    this.#record(stream, { ranges: [range], names: [] }, outcome);
  }

  #record({ caller, peer }: Stream, subjects: AuditSubjects, outcome: string): void {
    const { address } = peer;
    const event = {
      user: caller?.user,
      address,
      method: this.#method,
      revision: undefined,
      outcome,
    };
    this.#log.record(boundedRecord(event, subjects));
  }
}
