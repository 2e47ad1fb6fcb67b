/**
 * The replicated state of a member without Raft: each proposal is committed and applied at once. It serves tests of the
 * apply path and of services.
 */
import { MvccStore } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { toIndex, toTerm } from '@kv/raft';
import type { MemberId } from '../src/ports/ids.js';
import { defaultMemberConfig } from '../src/ports/member-config.js';
import type { Proposer } from '../src/replication/proposer.js';
import { decodeRequest, spliceEntry } from '../src/requests/entry-codec.js';
import type { Outcome } from '../src/requests/outcome.js';
import { Pending } from '../src/requests/pending.js';
import { Proposal } from '../src/requests/proposal.js';
import { RequestIds } from '../src/requests/request-id.js';
import { Applier, type AppliedBatch, type ReplicatedState } from '../src/state/applier.js';
import { Quota } from '../src/state/quota.js';
import { loadReplicatedState } from '../src/state/replicated-state.js';

const nothing = (): void => undefined;
const observer = { started: nothing, applied: nothing, committing: nothing, committed: nothing };

export class DirectMember {
  readonly store: MvccStore;
  readonly state: ReplicatedState;
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  /** The results of all applied batches, in order. */
  readonly batches: AppliedBatch[] = [];
  /** The payloads of all committed entries, in order. */
  readonly entries: Buffer[] = [];
  readonly #ids = new RequestIds(1n as MemberId, 0);
  readonly #pending = new Pending();
  readonly #applier: Applier;

  private constructor(store: MvccStore) {
    this.store = store;
    this.state = loadReplicatedState(store, defaultMemberConfig);
    const ports = {
      ids: this.#ids,
      pending: this.#pending,
      observer,
      quota: new Quota(-1, () => 0),
      applyConfChange: () => {
        throw new Error('there are no other members');
      },
    };
    this.#applier = new Applier(this.state, ports, toIndex(store.consistentIndex.index));
    this.proposer = {
      draft: (field, request, caller) => {
        const sequence = this.#ids.next();
        const data = spliceEntry(this.#ids, sequence, field, request, caller);
        const command = decodeRequest(field, data, data.length - request.length, data.length);
        return { sequence, data, command, caller };
      },
      propose: ({ sequence, command, data, caller }, waiter) => {
        this.#pending.add(new Proposal(sequence, command, data, waiter, 0, undefined, caller));
        this.commit(data);
      },
    };
  }

  /** Opens a member on the contents of `backend`, as after a restart or after installing a snapshot. */
  static async open(backend: MemoryBackend = new MemoryBackend()): Promise<DirectMember> {
    return new DirectMember(await MvccStore.open(backend));
  }

  /**
   * Applies an entry, which may come from another member. If this member proposed it, resolves the proposal and returns
   * its outcome.
   */
  commit(data: Buffer): Outcome | undefined {
    this.entries.push(data);
    const index = toIndex(this.store.consistentIndex.index + 1);
    const batch = this.#applier.apply([{ index, term: toTerm(1), type: 'normal', data }]);
    if (batch === undefined) throw new Error('the entry is new');
    this.batches.push(batch);
    for (const { proposal, outcome } of batch.answers) this.#pending.resolve(proposal, outcome);
    return batch.answers[0]?.outcome;
  }

  /** Proposes a request on behalf of a caller, and returns its outcome. */
  request(...draft: Parameters<Proposer['draft']>): Outcome {
    let outcome: Outcome | undefined;
    this.proposer.propose(this.proposer.draft(...draft), {
      applied: (applied) => {
        outcome = applied;
      },
      failed: (failure) => {
        throw new Error(failure);
      },
    });
    if (outcome === undefined) throw new Error('it was applied');
    return outcome;
  }
}

/** Returns a new backend with a copy of the store, as another member would receive it in a snapshot. */
export async function imageOf(store: MvccStore): Promise<MemoryBackend> {
  const image = await store.exportImage();
  const parts: Uint8Array[] = [];
  for await (const chunk of image.chunks) parts.push(chunk);
  await image.close();
  return MemoryBackend.fromImage(Buffer.concat(parts));
}
