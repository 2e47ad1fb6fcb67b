/** A simulated client that writes below a few nested prefixes, with leases and transactions, and does not care about the outcome. */
import { Actor, bytes } from '@kv/member/testing';
import {
  Compare,
  Compare_CompareResult,
  DeleteRangeRequest,
  kvService,
  leaseService,
  PutRequest,
  TxnRequest,
  type RequestOp,
  type UnaryMethod,
} from '@kv/proto';
import type { Chance } from '../chance.js';
import type { Connections } from '../connection.js';
import type { Machine } from '../machine.js';
import type { Timeline } from '../timeline.js';
import type { QuotaCounts } from './counts.js';

/** `a` also covers `ab/`, which lies between the keys of `a/` and those of `b/`. */
export const PREFIXES: readonly string[] = ['a', 'a/', 'a/x/', 'b/', '\xff'];
const FOLDERS = ['a/', 'a/x/', 'ab/', 'b/', 'c/', '\xff\xff'];
/** The sizes around 128 are those at which the length of a value takes another byte. */
const VALUE_BYTES = [0, 1, 10, 20, 30, 40, 126, 127, 128, 129];
/** Lease IDs of every length, because a member derives the size of a value from that of its record. */
const LEASES = [1n, 300n, 2n ** 40n, 2n ** 62n, -5n];
const THINK_MS = 70;
const CALL_MS = 400;

export interface TenantParts {
  readonly name: string;
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly connections: Connections;
  readonly machines: readonly Machine[];
  readonly counts: QuotaCounts;
}

export class Tenant {
  readonly #parts: TenantParts;
  readonly #actor: Actor;
  #isStopped = false;

  constructor(parts: TenantParts) {
    this.#parts = parts;
    this.#actor = new Actor(parts.name);
  }

  /** Requests overlap, so that several are applied in one batch, and some between the two entries of a new quota. */
  start(): void {
    const { timeline, chance } = this.#parts;
    timeline.after(chance.waitMs(THINK_MS), this.#actor, () => {
      if (this.#isStopped) return;
      this.#sendOne();
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  #sendOne(): void {
    const { chance } = this.#parts;
    const kind = chance.below(20);
    const ID = chance.pick(LEASES);
    if (kind < 10) this.#send(kvService.put, this.#put());
    else if (kind < 12) this.#send(kvService.txn, this.#replacement());
    else if (kind < 16) this.#send(kvService.txn, this.#txn(2));
    else if (kind < 17) this.#send(kvService.deleteRange, this.#deletion());
    else if (kind < 19) this.#send(leaseService.leaseGrant, { ID, TTL: 2n });
    else this.#send(leaseService.leaseRevoke, { ID });
  }

  #send<Request, Response>(method: UnaryMethod<Request, Response>, request: Request): void {
    const { connections, chance, machines, counts } = this.#parts;
    const atTimeout = chance.pick(['cancels', 'saysNothing'] as const);
    void connections
      .call(this.#actor, chance.pick(machines), method, request, CALL_MS, atTimeout)
      .then((outcome) => {
        if (outcome.type !== 'ok' && outcome.message.includes('per second')) {
          counts.refusedForRate++;
        }
      });
  }

  #key(): Uint8Array {
    const { chance } = this.#parts;
    return bytes(`${chance.pick(FOLDERS)}${chance.below(5)}`);
  }

  #put(): PutRequest {
    const { chance } = this.#parts;
    const ignoreValue = chance.happens(0.08);
    return PutRequest.create({
      key: this.#key(),
      value: new Uint8Array(ignoreValue ? 0 : chance.pick(VALUE_BYTES)),
      lease: chance.happens(0.3) ? chance.pick(LEASES) : 0n,
      ignoreValue,
    });
  }

  /** A deletion without an end is the only one that a put of the same key may follow in a transaction. */
  #deletion(): DeleteRangeRequest {
    const { chance } = this.#parts;
    const kind = chance.below(10);
    const rangeEnd = kind < 7 ? bytes('') : kind < 9 ? this.#key() : bytes('\0');
    return DeleteRangeRequest.create({ key: this.#key(), rangeEnd });
  }

  /** Deletes some keys of a folder and puts another, which fits into a full quota only if the deletion is counted. */
  #replacement(): TxnRequest {
    const { chance } = this.#parts;
    const folder = chance.pick(FOLDERS);
    const deletion = DeleteRangeRequest.create({
      key: bytes(`${folder}0`),
      rangeEnd: bytes(`${folder}2`),
    });
    const put = PutRequest.create({
      key: bytes(`${folder}${chance.between(2, 7)}`),
      value: bytes('v'),
    });
    return TxnRequest.create({
      success: [
        { request: { $case: 'requestDeleteRange', value: deletion } },
        { request: { $case: 'requestPut', value: put } },
      ],
    });
  }

  #txn(depth: number): TxnRequest {
    const { chance } = this.#parts;
    const op = (): RequestOp => {
      const kind = chance.below(10);
      if (kind < 5) return { request: { $case: 'requestPut', value: this.#put() } };
      if (kind < 8 || depth === 0) {
        return { request: { $case: 'requestDeleteRange', value: this.#deletion() } };
      }
      return { request: { $case: 'requestTxn', value: this.#txn(depth - 1) } };
    };
    const ops = (): RequestOp[] => Array.from({ length: chance.between(1, 3) }, op);
    const exists = Compare.create({ key: this.#key(), result: Compare_CompareResult.GREATER });
    return TxnRequest.create({ compare: [exists], success: ops(), failure: ops() });
  }
}
