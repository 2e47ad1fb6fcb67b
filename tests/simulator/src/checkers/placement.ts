/**
 * Matches log entries with client requests. Every applied write must have been requested before it was applied, and
 * applied at most once per request. A request that was definitely refused must not have been applied.
 */
import {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  PutRequest,
  TxnRequest,
} from '@kv/proto';
import type { InternalRaftRequest } from '@kv/proto/internal';
import type { Operation } from '../history.js';
import { promised } from '../violation.js';
import { LINE } from '../workload.js';
import { keyText } from './key-model.js';
import { text, type LogChecker, type LogEntry } from './log-checker.js';
import type { ModelAnswer } from './store-model.js';

interface Encoder<T> {
  encode(message: T): { finish(): Uint8Array };
}

/** Returns a string that identifies a request by its kind and its encoded bytes. */
function contentOf<T>(kind: string, codec: Encoder<T>, request: T): string {
  return `${kind}:${Buffer.from(codec.encode(request).finish()).toString('latin1')}`;
}

/**
 * Returns the string that identifies an entry's request, or undefined for requests that members can propose themselves.
 */
function contentOfEntry(request: InternalRaftRequest): string | undefined {
  if (isOfLocks(request)) return undefined;
  const { put, deleteRange, txn, compaction, leaseGrant } = request;
  if (put !== undefined) return contentOf('put', PutRequest, put);
  if (deleteRange !== undefined) return contentOf('delete', DeleteRangeRequest, deleteRange);
  if (txn !== undefined) return contentOf('txn', TxnRequest, txn);
  if (compaction !== undefined) return contentOf('compact', CompactionRequest, compaction);
  if (leaseGrant !== undefined) return contentOf('grant', LeaseGrantRequest, leaseGrant);
  return undefined;
}

/** Returns whether an entry comes from the lock or election service. No other client uses their keys. */
function isOfLocks({ deleteRange, txn }: InternalRaftRequest): boolean {
  const key = deleteRange?.key ?? txn?.compare[0]?.key;
  return key !== undefined && keyText(key).startsWith(LINE);
}

function contentOfOperation(operation: Operation): string | undefined {
  switch (operation.kind) {
    case 'put':
      return contentOf('put', PutRequest, operation.request);
    case 'deleteRange':
      return contentOf('delete', DeleteRangeRequest, operation.request);
    case 'txn':
      return contentOf('txn', TxnRequest, operation.request);
    case 'compact':
      return contentOf('compact', CompactionRequest, operation.request);
    case 'leaseGrant':
      return contentOf('grant', LeaseGrantRequest, operation.request);
    case 'leaseRevoke':
    case 'leaseKeepAlive':
    case 'range':
      return undefined;
  }
}

export class Placement {
  readonly #log: LogChecker;
  readonly #operations: readonly Operation[];
  /** The entries that took effect, keyed by the string that identifies their request. */
  readonly #entries = new Map<string, LogEntry[]>();
  readonly #claimed = new Set<number>();
  readonly #compactions: { readonly revision: number; readonly firstMs: number }[] = [];
  readonly #revoked = new Map<bigint, number>();

  constructor(log: LogChecker, operations: readonly Operation[]) {
    this.#log = log;
    this.#operations = operations;
    for (const logged of log.entries) this.#add(logged);
  }

  /**
   * Assigns the entry that created this revision to a client's request, and returns the model's response for it.
   * Returns undefined if the entry holds a different request or has already been assigned.
   */
  claim<T>(
    kind: string,
    codec: Encoder<T>,
    operation: { readonly request: T },
    revision: number,
    suits: (answer: ModelAnswer) => boolean = () => true,
  ): ModelAnswer | undefined {
    const step = this.#log.model.maker(revision);
    if (step === undefined || this.#claimed.has(step.index)) return undefined;
    const content = contentOfEntry(step.request);
    if (content !== contentOf(kind, codec, operation.request) || !suits(step.answer)) {
      return undefined;
    }
    this.#claimed.add(step.index);
    return step.answer;
  }

  compactedBy(revision: number, atMs: number): boolean {
    return this.#compactions.some((one) => one.revision > revision && one.firstMs <= atMs);
  }

  /** Checks that an acknowledged request is in the log, and was applied before its response arrived. */
  checkLogged(operation: Operation): void {
    const returnedMs = operation.returnedMs ?? 0;
    const found =
      operation.kind === 'leaseRevoke'
        ? (this.#revoked.get(operation.request.ID) ?? Infinity) <= returnedMs
        : this.#entriesOf(operation).some(({ firstMs }) => firstMs <= returnedMs);
    promised(found, 'durability', () => {
      return `${operation.kind} ${text(operation.request)} was acknowledged and is not in the log`;
    });
  }

  /**
   * Checks that each write was applied at most as often as it was requested and not refused, and never before it was
   * requested.
   */
  checkOutcomes(): void {
    const asked = new Map<string, { count: number; firstMs: number; refused: number }>();
    for (const operation of this.#operations) {
      const content = contentOfOperation(operation);
      if (content === undefined) continue;
      const one = asked.get(content) ?? { count: 0, firstMs: operation.invokedMs, refused: 0 };
      one.count += 1;
      if (operation.outcome?.type === 'error' && operation.outcome.definite) one.refused += 1;
      asked.set(content, one);
    }
    for (const [content, entries] of this.#entries) {
      const one = asked.get(content) ?? { count: 0, firstMs: Infinity, refused: 0 };
      const [first] = entries;
      promised(one.firstMs <= (first?.firstMs ?? 0), 'exactly-once', () => {
        return `nobody had asked for what entry ${first?.entry.index ?? 0} holds: ${show(first)}`;
      });
      promised(entries.length <= one.count, 'exactly-once', () => {
        return `${show(first)} was asked for ${one.count} times and done ${entries.length} times`;
      });
      promised(entries.length <= one.count - one.refused, 'definite-error', () => {
        return `${show(first)} was refused ${one.refused} of ${one.count} times and done all the same`;
      });
    }
  }

  #add(logged: LogEntry): void {
    const { step, firstMs } = logged;
    if (step === undefined || step.answer.type === 'refused') return;
    const { compaction, leaseRevoke } = step.request;
    if (compaction !== undefined) {
      this.#compactions.push({ revision: Number(compaction.revision), firstMs });
    }
    if (leaseRevoke !== undefined) this.#revoked.set(leaseRevoke.ID, firstMs);
    const content = contentOfEntry(step.request);
    if (content === undefined) return;
    const entries = this.#entries.get(content) ?? [];
    entries.push(logged);
    this.#entries.set(content, entries);
  }

  #entriesOf(operation: Operation): readonly LogEntry[] {
    return this.#entries.get(contentOfOperation(operation) ?? '') ?? [];
  }
}

function show(logged: LogEntry | undefined): string {
  const { header: _, ...request } = logged?.step?.request ?? { header: undefined };
  return text(Object.fromEntries(Object.entries(request).filter(([, v]) => v !== undefined)));
}
