/**
 * Applies log entries to a store without running a member, for example to roll a backup forward to a later restore
 * point. It uses the same applier as a running member.
 */
import { bufferOver, quote } from '@kv/base';
import { MvccStore, type Backend } from '@kv/mvcc';
import { usersFormat } from '@kv/mvcc/internal';
import type { Entry } from '@kv/raft';
import { toIndex } from '@kv/raft';
import { Applier, type ReplicatedState } from '../state/applier.js';
import type { ApplyObserver } from '../state/apply-observer.js';
import { confStateOf } from '../state/conf-state.js';
import { loadReplicatedState } from '../state/replicated-state.js';
import { Quota } from '../state/quota.js';
import type { MemberId } from '../ports/ids.js';
import { defaultMemberConfig, type MemberConfig } from '../ports/member-config.js';
import { decodeCommand } from '../requests/entry-codec.js';
import { Pending } from '../requests/pending.js';
import { RequestIds } from '../requests/request-id.js';
import { isDoubtful } from './doubtful-entries.js';

/** The maximum number of entries that are applied in one store transaction. */
export const BATCH_ENTRIES_MAX = 500;

const unobserved: ApplyObserver = {
  started: () => undefined,
  applied: () => undefined,
  committing: () => undefined,
  committed: () => undefined,
};

/** Returns an applier for a store on which no member runs. */
export function applierOf(state: ReplicatedState, observer: ApplyObserver = unobserved): Applier {
  const { store } = state;
  return new Applier(
    state,
    {
      ids: new RequestIds(0n as MemberId, 0),
      pending: new Pending(),
      quota: new Quota(-1, () => 0),
      observer,
      applyConfChange: () => confStateOf(state.membership.members()),
    },
    toIndex(store.consistentIndex.index),
  );
}

/**
 * Applies the entries that follow the store's consistent index as a dry run, and throws if a member could not apply
 * them. All changes are rolled back, and afterwards the store can only be closed. Returns the state in memory
 * that results from the entries, and the indexes of those that an older etcd may have applied differently.
 */
export function rehearse(
  store: MvccStore,
  entries: readonly Entry[],
  config: MemberConfig,
): ReplicatedState & { readonly doubtfulIndexes: readonly number[] } {
  const state = loadReplicatedState(store, config);
  const requests = entries
    .filter(({ type, data }) => type === 'normal' && data.length > 0)
    .values();
  const doubtfulIndexes: number[] = [];
  const applied: ApplyObserver['applied'] = (command, outcome) => {
    const entry = requests.next().value;
    if (entry && isDoubtful(entry, command, outcome, state)) doubtfulIndexes.push(entry.index);
  };
  applierOf(state, { ...unobserved, applied }).rehearse(entries);
  return { ...state, doubtfulIndexes };
}

/** Names the change of users or roles that a log entry requests, or returns undefined. Throws if the entry cannot be decoded. */
export function describeUserChange({ type, data }: Entry): string | undefined {
  if (type !== 'normal' || data.length === 0) return undefined;
  const command = decodeCommand(bufferOver(data));
  if (command.type === 'followChange')
    return command.change.users && "a new copy of the source's users";
  if (command.type !== 'auth') return undefined;
  const { name, operation } = command;
  return 'name' in operation ? `${name} ${quote(operation.name.slice(0, 100))}` : name;
}

export class Replay implements AsyncDisposable {
  readonly store: MvccStore;
  readonly #state: ReplicatedState;
  readonly #applier: Applier;

  private constructor(store: MvccStore) {
    this.store = store;
    this.#state = loadReplicatedState(store, defaultMemberConfig);
    this.#applier = applierOf(this.#state);
  }

  /**
   * Opens a store for replay, and takes ownership of the backend. Throws MvccError `corrupt` if the store is damaged.
   */
  static async open(backend: Backend): Promise<Replay> {
    const store = await MvccStore.open(backend);
    // Raise the data format in advance. A backup in etcd's database format does not say whether revision times were
    // enabled, and the replayed entries may record some.
    const txn = store.begin();
    if (store.format < usersFormat) store.raiseFormat(usersFormat);
    txn.end();
    return new Replay(store);
  }

  /**
   * Applies those of the given consecutive entries that the store has not applied yet, and stops when the store reaches
   * `revision`. Returns whether it has reached that revision. This blocks the event loop until it is done. Throws
   * MemberError `unsupported_data` for an entry that cannot be applied.
   */
  apply(entries: readonly Entry[], revision: number = Infinity): boolean {
    const fresh = entries.filter(({ index }) => index > this.store.consistentIndex.index);
    const { following } = this.#state;
    following.revisionMax = revision;
    for (let at = 0; at < fresh.length;) {
      const missing = revision - this.store.revision;
      if (missing <= 0) break;
      // Except on a follower, an entry creates at most one revision, so a batch of this size cannot overshoot the target revision.
      const count = following.isOn ? 1 : Math.min(missing, BATCH_ENTRIES_MAX);
      this.#applier.apply(fresh.slice(at, at + count));
      at += count;
    }
    return this.store.revision >= revision;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.store.close();
  }
}
