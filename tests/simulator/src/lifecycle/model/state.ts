/** The contents of a store as an immutable value, and what each write does to it. It shares no code with the real store. */

export interface Pair {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  /** 0 if the key has no lease. */
  readonly lease: number;
}

/** A quota on the number of keys. The bytes of its keys are counted, but not limited. */
export interface Quota {
  readonly prefix: string;
  readonly keysMax: number;
}

export interface QuotaUse extends Quota {
  readonly keys: number;
  readonly bytes: number;
}

export interface State {
  /** The keys at each revision. The first element is revision 1. */
  readonly revisions: readonly (readonly Pair[])[];
  /** 0 if the store was never compacted. */
  readonly compactRevision: number;
  readonly leases: readonly number[];
  readonly users: readonly string[];
  readonly quotas: readonly Quota[];
}

export type Write =
  | { readonly type: 'put'; readonly key: string; readonly value: string; readonly lease: number }
  | { readonly type: 'delete'; readonly key: string }
  | { readonly type: 'grant' | 'revoke'; readonly lease: number }
  | { readonly type: 'add-user' | 'delete-user'; readonly user: string }
  | ({ readonly type: 'set-quota' } & Quota)
  | { readonly type: 'delete-quota'; readonly prefix: string }
  | { readonly type: 'compact'; readonly revision: number };

/** What a client can read of a store. */
export interface Contents {
  readonly revision: number;
  readonly compactRevision: number;
  readonly newest: readonly Pair[];
  /** The keys at the oldest revision that can still be read. */
  readonly oldest: readonly Pair[];
  readonly leases: readonly number[];
  readonly users: readonly string[];
  readonly quotas: readonly QuotaUse[];
}

export const EMPTY_STATE: State = {
  revisions: [[]],
  compactRevision: 0,
  leases: [],
  users: [],
  quotas: [],
};

export const revisionOf = (state: State): number => state.revisions.length;

export const keysOf = (state: State): readonly Pair[] => state.revisions.at(-1) ?? [];

function useOf(state: State, quota: Quota): QuotaUse {
  const own = keysOf(state).filter(({ key }) => key.startsWith(quota.prefix));
  const bytes = own.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  return { ...quota, keys: own.length, bytes };
}

/** Such a write is in the log, but changes nothing, also when a restore replays it. */
export function exceedsQuota(state: State, write: Write): boolean {
  if (write.type !== 'put' || keysOf(state).some(({ key }) => key === write.key)) return false;
  return state.quotas.some(
    (quota) => write.key.startsWith(quota.prefix) && useOf(state, quota).keys >= quota.keysMax,
  );
}

export function applyWrite(state: State, write: Write): State {
  if (exceedsQuota(state, write)) return state;
  switch (write.type) {
    case 'put': {
      const { key, value, lease } = write;
      const modRevision = revisionOf(state) + 1;
      const old = keysOf(state).find((pair) => pair.key === key);
      const createRevision = old?.createRevision ?? modRevision;
      const version = (old?.version ?? 0) + 1;
      const others = keysOf(state).filter((pair) => pair !== old);
      const keys = [...others, { key, value, createRevision, modRevision, version, lease }];
      return { ...state, revisions: [...state.revisions, keys] };
    }
    case 'delete':
      return withoutKeys(state, ({ key }) => key === write.key);
    case 'grant':
      return { ...state, leases: [...state.leases, write.lease] };
    case 'revoke':
      return {
        ...withoutKeys(state, ({ lease }) => lease === write.lease),
        leases: state.leases.filter((lease) => lease !== write.lease),
      };
    case 'add-user':
      return { ...state, users: [...state.users, write.user] };
    case 'delete-user':
      return { ...state, users: state.users.filter((user) => user !== write.user) };
    case 'set-quota': {
      const { prefix, keysMax } = write;
      const others = state.quotas.filter((quota) => quota.prefix !== prefix);
      return { ...state, quotas: [...others, { prefix, keysMax }] };
    }
    case 'delete-quota':
      return { ...state, quotas: state.quotas.filter(({ prefix }) => prefix !== write.prefix) };
    case 'compact':
      return { ...state, compactRevision: write.revision };
  }
}

/** A deletion that matches no key does not create a revision. */
function withoutKeys(state: State, isDeleted: (pair: Pair) => boolean): State {
  if (!keysOf(state).some(isDeleted)) return state;
  const keys = keysOf(state).filter((pair) => !isDeleted(pair));
  return { ...state, revisions: [...state.revisions, keys] };
}

export function contentsOf(state: State): Contents {
  const { compactRevision, leases, users } = state;
  const oldest = state.revisions[Math.max(compactRevision, 1) - 1] ?? [];
  const revision = revisionOf(state);
  const quotas = state.quotas.map((quota) => useOf(state, quota));
  return { revision, compactRevision, newest: keysOf(state), oldest, leases, users, quotas };
}

/** Equal contents give equal text, whatever the order of their lists. */
export function describeContents(contents: Contents): string {
  const list = (items: readonly (string | number)[]): string => items.map(String).sort().join(' ');
  const pairs = (keys: readonly Pair[]): string =>
    list(
      keys.map(
        ({ key, value, createRevision, modRevision, version, lease }) =>
          `${key}=${value}(${createRevision},${modRevision},${version},${lease})`,
      ),
    );
  return [
    `revision ${contents.revision} [${pairs(contents.newest)}]`,
    `compacted ${contents.compactRevision} [${pairs(contents.oldest)}]`,
    `leases [${list(contents.leases)}]`,
    `users [${list(contents.users)}]`,
    `quotas [${list(contents.quotas.map((q) => `${q.prefix}(${q.keys}/${q.keysMax},${q.bytes})`))}]`,
  ].join(', ');
}
