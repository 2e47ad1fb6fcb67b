/**
 * A naive, single-threaded model of the replicated state. It applies every log entry in order, and records the response
 * and the watch events that the entry must produce. The members' behaviour is compared with it.
 */
import type { DeleteRangeResponse, PutResponse, TxnResponse } from '@kv/proto';
import type { DeleteRangeRequest, Event, PutRequest, RequestOp, ResponseOp } from '@kv/proto';
import { AlarmRequest_AlarmAction, AlarmType, type AlarmRequest } from '@kv/proto';
import type { InternalRaftRequest } from '@kv/proto/internal';
import { KeyModel, keyText } from './key-model.js';
import { QuotaChecker } from './quota-checker.js';
import {
  leavesOf,
  planOf,
  refusalOf,
  type Refusal,
  type TxnGround,
  type TxnPlan,
} from './txn-model.js';

export type ModelAnswer =
  | { readonly type: 'put'; readonly response: PutResponse }
  | { readonly type: 'deleteRange'; readonly response: DeleteRangeResponse }
  | { readonly type: 'txn'; readonly response: TxnResponse }
  | { readonly type: 'done' }
  | ({ readonly type: 'refused' } & Refusal);

/** The effect of one log entry in the model. */
export interface ModelStep {
  readonly index: number;
  readonly request: InternalRaftRequest;
  readonly answer: ModelAnswer;
  /** The store's revision after the entry. */
  readonly revision: number;
  /** The entry's watch events in order, all at `revision`. Empty if the entry changed no key. */
  readonly events: readonly Event[];
}

/** The requests that the CORRUPT alarm refuses. */
const WRITES = ['put', 'deleteRange', 'txn', 'compaction', 'leaseGrant', 'leaseRevoke'] as const;

const OVER_QUOTA: ModelAnswer = { type: 'refused', refused: 'over quota' };

export class StoreModel {
  readonly keys: KeyModel = new KeyModel();
  readonly quotas: QuotaChecker = new QuotaChecker(this.keys);
  /** The lowest revision that can still be read, or -1 before the first compaction. */
  compactRevision = -1;
  #revision = 1;
  /** The members for which the CORRUPT alarm is raised. */
  readonly #corrupt = new Set<bigint>();
  #leases = new Map<bigint, Set<string>>();
  #leaseOf = new Map<string, bigint>();
  /** For each revision, the step that created it. */
  readonly #makers = new Map<number, ModelStep>();

  get revision(): number {
    return this.#revision;
  }

  get isCorrupt(): boolean {
    return this.#corrupt.size > 0;
  }

  /** Returns the step that created a revision. Returns undefined for revision 1 and for revisions that do not exist. */
  maker(revision: number): ModelStep | undefined {
    return this.#makers.get(revision);
  }

  /** Returns the state that a Txn sees if it begins at this revision. */
  ground(revision: number): TxnGround {
    return {
      keys: this.keys,
      revision,
      compactRevision: this.compactRevision,
      hasLease: (id) => this.#leases.has(id),
    };
  }

  /** Returns the keys that are attached to a lease. A lease that does not exist has none. */
  readonly keysOf = (lease: bigint): Iterable<string> => this.#leases.get(lease) ?? [];

  /** Applies the next log entry to the model. `isAllowed` says whether its caller has permission for it. */
  apply(index: number, request: InternalRaftRequest, isAllowed = true): ModelStep {
    const events: Event[] = [];
    const answer: ModelAnswer = isAllowed
      ? this.#execute(request, events)
      : { type: 'refused', refused: 'not allowed' };
    if (events.length > 0) this.#revision += 1;
    const step: ModelStep = { index, request, answer, revision: this.#revision, events };
    if (events.length > 0) this.#makers.set(this.#revision, step);
    return step;
  }

  #execute(request: InternalRaftRequest, events: Event[]): ModelAnswer {
    if (request.alarm !== undefined) this.#alarm(request.alarm);
    if (this.isCorrupt && WRITES.some((name) => request[name] !== undefined)) {
      return { type: 'refused', refused: 'not allowed' };
    }
    if (request.put !== undefined) return this.#put(request.put, events);
    if (request.deleteRange !== undefined) {
      return { type: 'deleteRange', response: this.#delete(request.deleteRange, events) };
    }
    if (request.txn !== undefined) {
      const ground = this.ground(this.#revision);
      const plan = planOf(request.txn, ground);
      const refusal = refusalOf(plan, ground);
      if (refusal !== undefined) return { type: 'refused', ...refusal };
      if (!this.quotas.allows(leavesOf(plan), this.#revision)) return OVER_QUOTA;
      return { type: 'txn', response: this.#run(plan, events) };
    }
    if (request.compaction !== undefined) return this.#compact(Number(request.compaction.revision));
    if (request.leaseGrant !== undefined) {
      const { ID } = request.leaseGrant;
      if (this.#leases.has(ID)) return { type: 'refused', refused: 'lease exists' };
      this.#leases.set(ID, new Set());
    }
    if (request.leaseRevoke !== undefined) return this.#revoke(request.leaseRevoke.ID, events);
    return { type: 'done' };
  }

  #alarm({ action, alarm, memberID }: AlarmRequest): void {
    if (alarm !== AlarmType.CORRUPT) return;
    if (action === AlarmRequest_AlarmAction.ACTIVATE) this.#corrupt.add(memberID);
    else if (action === AlarmRequest_AlarmAction.DEACTIVATE) this.#corrupt.delete(memberID);
  }

  #put(put: PutRequest, events: Event[]): ModelAnswer {
    const previous = this.keys.get(keyText(put.key), this.#revision);
    if (put.lease !== 0n && !this.#leases.has(put.lease)) {
      return { type: 'refused', refused: 'lease not found' };
    }
    if ((put.ignoreValue || put.ignoreLease) && previous === undefined) {
      return { type: 'refused', refused: 'key not found' };
    }
    if (!this.quotas.allows([{ $case: 'requestPut', value: put }], this.#revision))
      return OVER_QUOTA;
    return { type: 'put', response: this.#write(put, events) };
  }

  #write(put: PutRequest, events: Event[]): PutResponse {
    const key = keyText(put.key);
    const next = this.#revision + 1;
    const previous = this.keys.get(key, next);
    const value = put.ignoreValue ? (previous?.value ?? put.value) : put.value;
    const lease = put.ignoreLease ? (previous?.lease ?? put.lease) : put.lease;
    events.push(this.keys.put(key, value, lease, next));
    this.#detach(key);
    this.#leases.get(lease)?.add(key);
    if (this.#leases.has(lease)) this.#leaseOf.set(key, lease);
    return { header: undefined, prevKv: put.prevKv ? previous : undefined };
  }

  #delete({ key, rangeEnd, prevKv }: DeleteRangeRequest, events: Event[]): DeleteRangeResponse {
    const next = this.#revision + 1;
    const found = this.keys.list(keyText(key), keyText(rangeEnd), next);
    for (const kv of found) this.#remove(keyText(kv.key), events);
    return { header: undefined, deleted: BigInt(found.length), prevKvs: prevKv ? found : [] };
  }

  #remove(key: string, events: Event[]): void {
    const event = this.keys.delete(key, this.#revision + 1);
    if (event !== undefined) events.push(event);
    this.#detach(key);
  }

  #detach(key: string): void {
    const lease = this.#leaseOf.get(key);
    if (lease === undefined) return;
    this.#leases.get(lease)?.delete(key);
    this.#leaseOf.delete(key);
  }

  #run({ succeeded, ops }: TxnPlan, events: Event[]): TxnResponse {
    const responses = ops.map(({ op: { request }, nested }): ResponseOp => ({
      response: this.#runOp(request, nested, events),
    }));
    return { header: undefined, succeeded, responses };
  }

  #runOp(
    request: RequestOp['request'],
    nested: TxnPlan | undefined,
    events: Event[],
  ): ResponseOp['response'] {
    switch (request?.$case) {
      case 'requestPut':
        return { $case: 'responsePut', value: this.#write(request.value, events) };
      case 'requestDeleteRange':
        return { $case: 'responseDeleteRange', value: this.#delete(request.value, events) };
      case 'requestRange': {
        const at = Number(request.value.revision);
        const value = this.keys.range(request.value, at > 0 ? at : this.#revision + 1);
        return { $case: 'responseRange', value };
      }
      case 'requestTxn':
        return nested === undefined
          ? undefined
          : { $case: 'responseTxn', value: this.#run(nested, events) };
      case undefined:
        return undefined;
    }
  }

  #compact(revision: number): ModelAnswer {
    if (revision > this.#revision) return { type: 'refused', refused: 'future' };
    if (revision <= this.compactRevision) return { type: 'refused', refused: 'compacted' };
    this.compactRevision = revision;
    return { type: 'done' };
  }

  /** Revokes a lease. All its keys are deleted in one revision, in key order. */
  #revoke(id: bigint, events: Event[]): ModelAnswer {
    const keys = this.#leases.get(id);
    if (keys === undefined) return { type: 'refused', refused: 'lease not found' };
    this.#leases.delete(id);
    const sorted = [...keys].sort((a, b) => (a < b ? -1 : a > b ? 1 : 0));
    for (const key of sorted) this.#remove(key, events);
    return { type: 'done' };
  }
}
