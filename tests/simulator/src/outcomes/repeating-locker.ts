/**
 * An application that gives up a `Lock` or `Campaign` request after a while, and repeats it on another member with the same lease, as jetcd
 * does by itself. The first member may be cut off or paused, and clean up only after this application has got the lock.
 */
import {
  electionService,
  LeaseGrantRequest,
  leaseService,
  lockService,
  type UnaryMethod,
} from '@kv/proto';
import type { Machine } from '../machine.js';
import { LEASE_TTL, type Application } from './application.js';
import { reportOf, type Report } from './client.js';
import { LOCK_NAME } from './ledger.js';
import { endpointOf } from './transport.js';

const NAME: Uint8Array = Buffer.from(LOCK_NAME);
const HOLD_MS = 350;
const PAUSE_MS = 40;
const TIMEOUT_MS = 300;
/** The range of the time for which a request waits for the lock. */
const PATIENCE_MS: readonly [number, number] = [100, 700];

export class RepeatingLocker {
  readonly #application: Application;

  constructor(application: Application) {
    this.#application = application;
  }

  async run(): Promise<void> {
    const { newLease, isCalm, wait } = this.#application;
    while (!isCalm()) {
      const ID = newLease();
      const grant = LeaseGrantRequest.create({ ID, TTL: LEASE_TTL });
      const { outcome } = await this.#call(leaseService.leaseGrant, grant);
      if (outcome === 'acknowledged') await this.#useLease(ID);
      else await wait(TIMEOUT_MS);
    }
  }

  async #useLease(lease: bigint): Promise<void> {
    const { chance, ledger, counts, wait, note, name } = this.#application;
    for (let key = await this.#acquire(lease); key !== undefined;) {
      const text = Buffer.from(key).toString();
      note(`${name} holds the lock with ${text}`);
      ledger.acquired(text);
      counts.locksHeld++;
      await wait(HOLD_MS);
      ledger.releases();
      note(`${name} releases the lock`);
      // An Unlock with an unknown outcome may delete the key at any later time, so the lease is not used again after one.
      const { outcome } = await this.#call(lockService.unlock, { key });
      key =
        outcome === 'acknowledged' && chance.happens(0.5) ? await this.#acquire(lease) : undefined;
    }
    for (;;) {
      const { code } = await this.#call(leaseService.leaseRevoke, { ID: lease });
      if (code === '' || code === 'leaseNotFound') return;
      await wait(PAUSE_MS);
    }
  }

  /** Resolves with the key that holds the lock, or with undefined once the faults have stopped. */
  async #acquire(lease: bigint): Promise<Uint8Array | undefined> {
    const { chance, machines, counts, isCalm, isCutOff, wait } = this.#application;
    const isElection = chance.happens(0.3);
    let machine = chance.pick(machines);
    while (!isCalm()) {
      const key = await this.#ask(machine, lease, isElection);
      if (key !== undefined) return key;
      counts.lockRepeats++;
      if (isCutOff(machine)) counts.repeatsAfterCutOff++;
      if (machine.process?.actor.isPaused === true) counts.repeatsAfterPause++;
      const { index } = machine;
      machine = chance.pick(machines.filter((other) => other.index !== index));
      await wait(PAUSE_MS);
    }
    return undefined;
  }

  async #ask(
    machine: Machine,
    lease: bigint,
    isElection: boolean,
  ): Promise<Uint8Array | undefined> {
    const { client, chance, name, note } = this.#application;
    const settings = { endpoint: endpointOf(machine), timeoutMs: chance.between(...PATIENCE_MS) };
    const request = { name: NAME, lease, value: Buffer.from(name) };
    note(`${name} asks ${machine.name} for the lock with lease ${lease.toString(16)}`);
    const call = isElection
      ? client.call(electionService.campaign, request, settings).then(({ leader }) => leader)
      : client.call(lockService.lock, request, settings);
    const { response, code } = await reportOf<{ readonly key: Uint8Array } | undefined>(call);
    if (response === undefined) note(`${name} gives up on ${machine.name}: ${code}`);
    return response?.key;
  }

  #call<Request>(method: UnaryMethod<Request, unknown>, request: Request): Promise<Report> {
    return reportOf(this.#application.client.call(method, request, { timeoutMs: TIMEOUT_MS }));
  }
}
