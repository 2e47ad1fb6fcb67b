/** An application that makes each write once through the client library, and gives the ledger what the library reports. */
import {
  DeleteRangeRequest,
  kvService,
  LeaseGrantRequest,
  leaseService,
  PutRequest,
  RangeRequest,
  TxnRequest,
  type UnaryMethod,
} from '@kv/proto';
import { LEASE_TTL, type Application } from './application.js';
import { reportOf } from './client.js';
import { effects } from './ledger.js';

/** The members' `--max-request-bytes`. */
export const REQUEST_BYTES_MAX = 4_000;
const THINK_MS = 90;
const BURST_WRITES = 4;
const BURST_VALUE_BYTES = 1_500;
/** With the longest of these limits, the library gives up on one member in time to ask another. */
const TIMEOUTS_MS: readonly number[] = [30, 300, 300, 1_500];

export class Writer {
  /** The leases that this writer has asked for. */
  readonly leases: bigint[] = [];
  readonly #application: Application;
  #writes = 0;

  constructor(application: Application) {
    this.#application = application;
  }

  async run(): Promise<void> {
    const { chance, wait, isCalm } = this.#application;
    while (!isCalm()) {
      const kind = chance.below(10);
      if (kind < 3) await this.#put({});
      else if (kind < 5) await this.#burst();
      else if (kind < 6) await this.#transact(0n);
      else if (kind < 7) await this.#putAndDelete();
      else if (kind < 8) await this.#useLease();
      else await this.#askForRefusal();
      await wait(THINK_MS);
    }
  }

  /** Each write passes the quota check while the one before it is being replicated, so some are applied beyond the quota. */
  async #burst(): Promise<void> {
    const send = async (): Promise<void> => {
      await this.#application.wait(3);
      await this.#put({}, BURST_VALUE_BYTES);
    };
    await Promise.all(Array.from({ length: BURST_WRITES }, send));
  }

  async #putAndDelete(): Promise<void> {
    const key = Buffer.from(this.#newId());
    if (!(await this.#put({ key }))) return;
    const request = DeleteRangeRequest.create({ key });
    await this.#write(effects.deletion(key.toString()), kvService.deleteRange, request);
  }

  /** The revocation races with the put, so a retry of the put can be refused although its first attempt was applied. */
  async #useLease(): Promise<void> {
    const { newLease, wait } = this.#application;
    const ID = newLease();
    this.leases.push(ID);
    const grant = LeaseGrantRequest.create({ ID, TTL: LEASE_TTL });
    if (!(await this.#write(effects.grant(ID), leaseService.leaseGrant, grant))) return;
    const put = this.#put({ key: Buffer.from(this.#newId()), lease: ID });
    await wait(THINK_MS);
    await Promise.all([put, this.#write(effects.revocation(ID), leaseService.leaseRevoke, { ID })]);
  }

  /** Sends a write that a member refuses before it proposes it, or when it applies it. */
  #askForRefusal(): Promise<boolean> {
    const { chance, newLease } = this.#application;
    const kind = chance.below(3);
    if (kind === 0) return this.#put({ lease: newLease() });
    return kind === 1 ? this.#put({}, REQUEST_BYTES_MAX) : this.#transact(1_000_000n);
  }

  #put(fields: Partial<PutRequest>, valueBytes?: number): Promise<boolean> {
    const { effect, put } = this.#newPut(valueBytes);
    return this.#write(effect, kvService.put, { ...put, ...fields });
  }

  /** Puts a key, and then reads it at `revision`. A future revision refuses the whole transaction. */
  #transact(revision: bigint): Promise<boolean> {
    const { effect, put } = this.#newPut();
    const read = RangeRequest.create({ key: put.key, revision });
    const txn = TxnRequest.fromPartial({
      success: [
        { request: { $case: 'requestPut', value: put } },
        { request: { $case: 'requestRange', value: read } },
      ],
    });
    return this.#write(effect, kvService.txn, txn);
  }

  /** Puts overwrite a few keys, so that a compaction makes room again. */
  #newPut(valueBytes?: number): { readonly effect: string; readonly put: PutRequest } {
    const { chance } = this.#application;
    const id = this.#newId();
    const key = Buffer.from(`k${chance.below(3)}`);
    const value = Buffer.from(id.padEnd(valueBytes ?? chance.pick([16, 200])));
    return { effect: effects.put(id), put: PutRequest.create({ key, value }) };
  }

  #newId(): string {
    return `${this.#application.name}.${++this.#writes}`;
  }

  /** Resolves with whether the write was acknowledged. */
  async #write<Request>(
    effect: string,
    method: UnaryMethod<Request, unknown>,
    request: Request,
  ): Promise<boolean> {
    const { client, chance, ledger, note } = this.#application;
    const timeoutMs = chance.pick(TIMEOUTS_MS);
    const report = await reportOf(client.call(method, request, { timeoutMs }));
    note(`${effect}: ${report.outcome} ${report.code}`);
    ledger.reported(effect, report);
    return report.outcome === 'acknowledged';
  }
}
