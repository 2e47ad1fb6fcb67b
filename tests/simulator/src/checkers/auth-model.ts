/**
 * Models users, roles and permissions after each log entry. Members are compared with the model by which entries they
 * apply or deny, and by the contents of their stores, including after a restart, a snapshot or a late join.
 */
import type { Backend } from '@kv/mvcc';
import { StoredRole, StoredUser, type InternalRaftRequest } from '@kv/proto/internal';
import { promised } from '../violation.js';
import { AccessRules } from './access-rules.js';
import { after, nobodyYet, type AccessState } from './access-state.js';
import { keyText } from './key-model.js';

/** A state of users and roles, and the log index from which it is in force. */
export interface AccessVersion {
  readonly from: number;
  readonly state: AccessState;
}

export class AuthModel {
  /** The number of entries that were denied for lack of permission. */
  refused = 0;
  /** All states of users and roles so far, in ascending order of log index. */
  readonly #versions: AccessVersion[] = [{ from: 0, state: nobodyYet }];
  /** For each process, the version that its store was last compared with. */
  readonly #compared = new Map<string, AccessVersion>();

  get now(): AccessState {
    return this.#versions.at(-1)?.state ?? nobodyYet;
  }

  get versions(): readonly AccessVersion[] {
    return this.#versions;
  }

  /** The number of changes to users and roles, including enabling and disabling access control. */
  get changes(): number {
    return this.#versions.length - 1;
  }

  /**
   * Applies the next log entry to the model, and returns whether its caller had permission. `keysOf` returns a lease's
   * keys as of before the entry.
   */
  apply(
    index: number,
    request: InternalRaftRequest,
    keysOf: (lease: bigint) => Iterable<string>,
  ): boolean {
    const { now } = this;
    const { username: user = '', authRevision = 0n } = request.header ?? {};
    const caller = { user, authRevision: Number(authRevision) };
    if (!new AccessRules(now, caller, keysOf).allowsEntry(request)) {
      this.refused += 1;
      return false;
    }
    const state = after(now, request);
    if (state !== now) this.#versions.push({ from: index, state });
    return true;
  }

  /**
   * Compares the store of a process that has applied the log up to `index` with the model. The store is read once per
   * process, and again whenever users or roles have changed.
   */
  compare(who: string, backend: Backend, index: number): void {
    if (this.changes === 0) return;
    const version = this.#versions.findLast(({ from }) => from <= index);
    if (version === undefined || this.#compared.get(who) === version) return;
    this.#compared.set(who, version);
    const [actual, expected] = [textOf(storedIn(backend)), textOf(version.state)];
    promised(actual === expected, 'state-machine', () => {
      return `${who} has after entry ${index} ${actual}, not ${expected}`;
    });
  }
}

/** The size of the checksum that the store appends to each value. */
const CHECKSUM_BYTES = 4;

function storedIn(backend: Backend): AccessState {
  const rows = (bucket: string): readonly Uint8Array[] =>
    backend
      .scanRows(bucket, undefined, Number.MAX_SAFE_INTEGER)
      .map(({ value }) => value.subarray(0, -CHECKSUM_BYTES));
  const find = (key: string): Uint8Array | undefined => backend.readRow('auth', Buffer.from(key));
  const revision = find('authRevision');
  return {
    isEnabled: find('authEnabled')?.[0] === 1,
    revision: revision === undefined ? 1 : Number(Buffer.from(revision).readBigUInt64BE()),
    users: new Map(
      rows('authUsers')
        .map((row) => StoredUser.decode(row))
        .map(({ name, roles }) => [keyText(name), roles]),
    ),
    roles: new Map(
      rows('authRoles')
        .map((row) => StoredRole.decode(row))
        .map(({ name, keyPermission }) => [
          keyText(name),
          keyPermission.map(({ permType, key, rangeEnd }) => {
            return { type: permType, key: keyText(key), end: keyText(rangeEnd) };
          }),
        ]),
    ),
  };
}

/**
 * Formats a state for comparison. Names and keys are sorted, so the order in which changes were made does not matter.
 */
function textOf({ isEnabled, revision, users, roles }: AccessState): string {
  const userTexts = [...users].map(([name, names]) => `${name}=${names.toSorted().join('+')}`);
  const roleTexts = [...roles].map(([name, grants]) => {
    const sorted = grants.toSorted((a, b) => (a.key === b.key ? 0 : a.key < b.key ? -1 : 1));
    return `${name}=${JSON.stringify(sorted.map(({ type, key, end }) => [type, key, end]))}`;
  });
  const parts = [...userTexts.toSorted(), ...roleTexts.toSorted()];
  return `${isEnabled ? 'on' : 'off'} at ${revision}: ${parts.join(' ')}`;
}
