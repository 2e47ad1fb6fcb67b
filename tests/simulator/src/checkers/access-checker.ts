/**
 * Checks the clients' responses while access control was enabled: no request succeeded after its permission had been
 * revoked, and none was denied although it was permitted.
 *
 * Each response corresponds to some position in the log. For a linearizable request, that position is after all entries
 * that any member had applied when the request began. It is not after those applied when the request ended, and the
 * store there has the revision in the response header.
 */
import type { TxnRequest } from '@kv/proto';
import type { CallKind, History, Operation } from '../history.js';
import { promised } from '../violation.js';
import { AccessRules } from './access-rules.js';
import type { AccessState } from './access-state.js';
import type { AccessVersion } from './auth-model.js';
import { text, type LogChecker } from './log-checker.js';

/** The first and the last log index at which a response may have been produced. */
type Window = readonly [from: number, to: number];

/**
 * The kinds of request that this checker judges. The others are authorized before they reach the log, or depend on the
 * keys of a lease.
 */
const JUDGED: ReadonlySet<CallKind> = new Set(['range', 'put', 'deleteRange', 'txn']);

const DENIED = 'etcdserver: permission denied';

/** Checks all recorded requests against the permissions in the log. `userOf` returns the user that a client acts as. */
export function checkAccess(
  history: History,
  log: LogChecker,
  userOf: (client: string) => string,
): void {
  if (log.auth.changes === 0) return;
  const checker = new AccessChecker(log, userOf);
  for (const operation of history.operations) {
    if (JUDGED.has(operation.kind)) checker.check(operation);
  }
}

class AccessChecker {
  readonly #log: LogChecker;
  readonly #userOf: (client: string) => string;

  constructor(log: LogChecker, userOf: (client: string) => string) {
    this.#log = log;
    this.#userOf = userOf;
  }

  check(operation: Operation): void {
    const { outcome, client } = operation;
    const user = this.#userOf(client);
    if (outcome?.type === 'ok') {
      const revision = Number(outcome.response.header?.revision ?? 0n);
      const states = this.#statesIn(this.#windowOf(operation, revision));
      const isAllowed = states.some((state) => allows(state, user, operation) !== false);
      promised(isAllowed, 'linearizability', () => {
        return `${user} was not allowed ${operation.kind} ${text(operation.request)}, and m${operation.machine} did it at revision ${revision}`;
      });
    } else if (outcome?.type === 'error' && outcome.message === DENIED) {
      const states = this.#statesIn(this.#windowOf(operation, undefined));
      const isAllowed = states.every((state) => allows(state, user, operation) === true);
      promised(!isAllowed, 'linearizability', () => {
        return `${user} was allowed ${operation.kind} ${text(operation.request)}, and m${operation.machine} refused it`;
      });
    }
  }

  #windowOf(operation: Operation, revision: number | undefined): Window {
    const { entries, model } = this.#log;
    const { invokedMs, returnedMs = Infinity } = operation;
    const begun = entries.findLastIndex(({ firstMs }) => firstMs < invokedMs) + 1;
    const ended = entries.findLastIndex(({ firstMs }) => firstMs <= returnedMs) + 1;
    const from = isSerializable(operation) ? 0 : begun;
    if (revision === undefined) return [from, ended];
    const next = model.maker(revision + 1)?.index ?? Infinity;
    return [Math.max(from, model.maker(revision)?.index ?? 0), Math.min(ended, next - 1)];
  }

  /** Returns every state of users and roles that was in force at some log index in the window. */
  #statesIn([from, to]: Window): readonly AccessState[] {
    const { versions } = this.#log.auth;
    const isIn = (version: AccessVersion, at: number): boolean => {
      const next = versions[at + 1]?.from ?? Infinity;
      return version.from <= to && next > from;
    };
    return versions.filter(isIn).map(({ state }) => state);
  }
}

/** Returns whether a request is served as a serializable read. In etcd that includes a Txn without operations. */
function isSerializable({ kind, request }: Operation): boolean {
  if (kind === 'range') return request.serializable;
  return kind === 'txn' && request.success.length + request.failure.length === 0;
}

/**
 * Returns whether the user may make the request. Returns undefined if that depends on the keys of a lease, or if this
 * checker does not judge the request.
 */
function allows(state: AccessState, user: string, operation: Operation): boolean | undefined {
  const rules = new AccessRules(state, { user, authRevision: state.revision });
  switch (operation.kind) {
    case 'range': {
      const { key, rangeEnd } = operation.request;
      return rules.allowsRange('read', key, rangeEnd);
    }
    case 'put':
      return orUnknown(rules.allowsPut(operation.request), operation.request.lease !== 0n);
    case 'deleteRange':
      return rules.allowsDeletion(operation.request);
    case 'txn':
      return orUnknown(rules.allowsTxn(operation.request), hasLease(operation.request));
    case 'compact':
    case 'leaseGrant':
    case 'leaseRevoke':
    case 'leaseKeepAlive':
      return undefined;
  }
}

function orUnknown(isAllowed: boolean, hasLease: boolean): boolean | undefined {
  return isAllowed && hasLease ? undefined : isAllowed;
}

function hasLease({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(
    ({ request }) => request?.$case === 'requestPut' && request.value.lease !== 0n,
  );
}
