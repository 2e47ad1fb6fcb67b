/** The transaction that claims jobs. It replaces their tickets by a key that lists them, and reads their values. All of them are claimed, or none. */
import { concat } from '../../data/data.js';
import type { KeyValue } from '../../data/key-value.js';
import {
  del,
  find,
  put,
  when,
  type Condition,
  type NestedOperation,
  type Operation,
  type Operations,
} from '../../operations/operation.js';
import type { Candidate, View } from './backlog.js';
import type { QueueContext, StepResult } from './context.js';
import type { Batch, Claimed } from './ending.js';
import { leaseText, priorityText } from './keys.js';
import { claimText } from './records.js';

export interface ClaimPlan {
  readonly view: View;
  /** Each group gets a key. */
  readonly groups: readonly (readonly Candidate[])[];
  readonly lease: bigint;
  readonly holder: string | undefined;
  /** Whether the lease has its key below `leases/`, is to get it, or gets one that ends with this claim. */
  readonly leaseKey: 'exists' | 'missing' | 'own';
  /** Operations that go with a claim that succeeds. */
  readonly also: Operations;
}

/** Five digits in base 36. They tell apart the claims of one lease, which several processes may share. */
const NONCES = 36 ** 5;
/** By client, so that a seeded test draws the same random numbers whatever has run in its process before. */
const lastNonces = new WeakMap<object, number>();

export class Claim {
  readonly candidates: readonly Candidate[];
  /** The keys that the claim writes for its groups. */
  readonly keys: readonly string[];
  readonly leaseKey: string;
  /** Leaves out the holder and the lease's key, so that the claim frees at least as much as it adds. */
  isLean = false;
  readonly #context: QueueContext;
  readonly #plan: ClaimPlan;
  readonly #name: string;

  constructor(context: QueueContext, plan: ClaimPlan) {
    const { client, keys } = context;
    this.#context = context;
    this.#plan = plan;
    this.candidates = plan.groups.flat();
    const lease = leaseText(plan.lease);
    const names = plan.groups.map(() => {
      const nonce =
        ((lastNonces.get(client.raw) ?? Math.floor(client.raw.random() * NONCES)) + 1) % NONCES;
      lastNonces.set(client.raw, nonce);
      return lease + nonce.toString(36).padStart(5, '0');
    });
    this.#name = names[0] ?? '';
    this.keys = this.#single
      ? [this.#single.kv.keyText()]
      : names.map((name) => keys.key('active', name));
    this.leaseKey = keys.key('leases', plan.leaseKey === 'own' ? this.#name : lease);
  }

  get #single(): Candidate | undefined {
    return this.candidates[0]?.isSingleKey === true ? this.candidates[0] : undefined;
  }

  /**
   * `isRepeat` says that an earlier request may have been applied, or may still be. The repeat then finds that claim or makes it impossible, so it goes
   * without the conditions that can become true again.
   */
  step(isRepeat: boolean): NestedOperation {
    const { keys } = this.#context;
    const { groups, lease, leaseKey, also } = this.#plan;
    const holder = this.isLean ? undefined : this.#plan.holder;
    const records = groups.map((group) => claimText(group, holder));
    const single = this.#single;
    const reads = single ? [] : this.candidates.map(({ job }) => find(keys.key('values', job)));
    const conditions = this.candidates.map(({ kv }) =>
      when.modRevision(kv.key, '=', kv.modRevision),
    );
    const writes: Operation[] = [...also];
    if (single) {
      const head = new TextEncoder().encode(`${this.#name}\n${records.join()}`);
      const obsolete = (['notes', 'attempts'] as const).map((part) =>
        del(keys.key(part, single.job)),
      );
      writes.push(put(single.kv.key, concat(head, single.kv.bytes)), ...obsolete);
    } else {
      conditions.push(...this.keys.map((key) => when.missing(key)));
      writes.push(...this.candidates.map(({ kv }) => del(kv.key)));
      writes.push(...this.keys.map((key, at) => put(key, records[at] ?? '')));
    }
    const announcing = this.isLean ? [] : [put(this.leaseKey, '', { lease })];
    const claiming: NestedOperation = {
      type: 'txn',
      if: conditions,
      then: [...reads, ...writes, ...(leaseKey === 'own' ? announcing : [])],
      else: isRepeat ? [...reads, find(this.keys[0] ?? '')] : [],
    };
    return {
      type: 'txn',
      if: isRepeat ? [] : this.#stillNext(),
      then: [claiming, ...(leaseKey === 'missing' ? announcing : [])],
    };
  }

  /** These hold unless a more urgent job has arrived since the view, or the lease has ended. */
  #stillNext(): Condition[] {
    const { keys } = this.#context;
    const { view, leaseKey } = this.#plan;
    const rank = this.candidates.reduce((last, { rank }) => (rank > last ? rank : last), '00000');
    const ahead = [keys.range('ready', rank), keys.range('items', priorityText(rank))];
    return [
      ...ahead.map((range) => when.createRevision(range, '<', view.claims.revision + 1)),
      ...(leaseKey === 'exists' ? [when.exists(this.leaseKey)] : []),
    ];
  }

  /** Reads the result of `step`, which was applied at `revision`. */
  batches(result: StepResult, revision: number): readonly Batch[] | 'untried' | 'lost' {
    if (!result.succeeded) return 'untried';
    const { succeeded, results } = result.results[0] as StepResult;
    const found = results as readonly (KeyValue | undefined)[];
    const single = this.#single;
    if (!succeeded) {
      const earlier = found.at(-1);
      const isOwn = single ? earlier?.text().startsWith(this.#name) : earlier !== undefined;
      if (earlier === undefined || isOwn !== true) return 'lost';
      revision = earlier.modRevision;
    }
    const { groups, lease } = this.#plan;
    const leaseKey = this.#plan.leaseKey === 'own' ? this.leaseKey : undefined;
    let at = 0;
    return groups.map((group, number) => {
      const open = new Set<Claimed>();
      const batch = { key: this.keys[number] ?? '', revision, lease, leaseKey, open };
      for (const entry of group) {
        const stored = single?.kv ?? found[at++];
        // An operator may have deleted the value. After a repeat, another consumer may also have taken the job back.
        if (stored === undefined || stored.modRevision > revision) continue;
        const { key, createRevision, bytes: value } = stored;
        const modRevision = single ? revision : stored.modRevision;
        open.add({ ...entry, batch, key, value, modRevision, createRevision });
      }
      return batch;
    });
  }
}
