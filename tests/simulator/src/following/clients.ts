/** The clients of the following simulation. They write to the source, and read from and try to write to the follower. */
import { Actor, bytes, put, range } from '@kv/member/testing';
import { DeleteRangeRequest, kvService, leaseService, RequestOp, TxnRequest } from '@kv/proto';
import type { UnaryMethod } from '@kv/proto';
import type { Chance } from '../chance.js';
import type { Connections } from '../connection.js';
import type { Machine } from '../machine.js';
import type { Timeline } from '../timeline.js';
import { Violation } from '../violation.js';
import type { FollowingCounts } from './counts.js';

const TIMEOUT_MS = 500;

export interface ClientParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly connections: Connections;
  readonly machines: readonly Machine[];
  readonly follower: Machine;
  readonly counts: FollowingCounts;
}

export class Clients {
  isStopped = false;
  /** The highest revision that the source has acknowledged. */
  #acknowledged = 0;
  #written = 0;
  readonly #parts: ClientParts;
  readonly #actor = new Actor('clients');

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  start(): void {
    void this.#repeat(70, () => this.#write());
    void this.#repeat(70, () => this.#write());
    void this.#repeat(200, () => this.#useFollower());
  }

  /** Resolves with the response, or with undefined if the request has failed. */
  async call<Q, R>(
    method: UnaryMethod<Q, R>,
    request: Q,
    machine?: Machine,
  ): Promise<R | undefined> {
    const { connections, chance, machines } = this.#parts;
    const to = machine ?? chance.pick(machines);
    const outcome = await connections.call(this.#actor, to, method, request, TIMEOUT_MS);
    return outcome.type === 'ok' ? outcome.response : undefined;
  }

  async #repeat(meanMs: number, act: () => Promise<void>): Promise<void> {
    const { timeline, chance } = this.#parts;
    while (!this.isStopped) {
      await act();
      await timeline.wait(chance.waitMs(meanMs), this.#actor);
    }
  }

  /** Every value is written once, so that two histories differ in every revision that a client has made. */
  async #write(): Promise<void> {
    const { chance } = this.#parts;
    const value = `v${++this.#written}`;
    const putOp = (key: string, lease = 0n): RequestOp =>
      RequestOp.create({ request: { $case: 'requestPut', value: put(key, value, { lease }) } });
    const kind = chance.below(10);
    let success = [putOp(`once/${value}`)];
    if (kind < 2) success = [putOp(`hot/${chance.below(6)}`)];
    else if (kind < 4) success.push(putOp(`hot/${chance.below(6)}`));
    else if (kind < 5) {
      const all = DeleteRangeRequest.create({ key: bytes('hot/'), rangeEnd: bytes('hot0') });
      success.push(RequestOp.create({ request: { $case: 'requestDeleteRange', value: all } }));
    } else if (kind < 6) {
      const TTL = BigInt(chance.pick([2, 2, 3, 600]));
      const lease = await this.call(leaseService.leaseGrant, { ID: BigInt(this.#written), TTL });
      if (lease === undefined || chance.happens(0.2)) return;
      success = ['a', 'b'].map((name) => putOp(`leased/${value}/${name}`, lease.ID));
    }
    const response = await this.call(kvService.txn, TxnRequest.create({ success }));
    this.#acknowledged = Math.max(this.#acknowledged, Number(response?.header?.revision ?? 0n));
  }

  async #useFollower(): Promise<void> {
    const { chance, follower, timeline, counts, connections } = this.#parts;
    if (chance.happens(0.2)) {
      const outcome = await connections.call(
        this.#actor,
        follower,
        kvService.put,
        put('x', 'y'),
        TIMEOUT_MS,
      );
      if (outcome.type === 'ok') {
        timeline.fail(
          new Violation('correctness', 'state-machine', 'the follower accepts a write'),
        );
      } else if (outcome.message.includes('read-only follower')) counts.refusedWrites++;
      return;
    }
    const floor = this.#acknowledged;
    const response = await this.call(kvService.range, range('hot/0'), follower);
    // A restore takes acknowledged writes back.
    if (response === undefined || counts.restores > 0) return;
    counts.linearizableReads++;
    const revision = Number(response.header?.revision);
    if (revision >= floor) return;
    const text = `a read at the follower shows revision ${revision}, after the source acknowledged ${floor}`;
    timeline.fail(new Violation('correctness', 'linearizability', text));
  }
}
