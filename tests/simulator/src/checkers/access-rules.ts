/**
 * A model of the permissions that each request needs while access control is enabled. It applies etcd's rules to the
 * naive model of users and roles.
 */
import type { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from '@kv/proto';
import type { InternalRaftRequest } from '@kv/proto/internal';
import { isRoot, may, type Access, type AccessState } from './access-state.js';
import { keyText } from './key-model.js';

/** The caller of a request. A request without a user has the user name ''. */
export interface ModelCaller {
  readonly user: string;
  /** The auth revision at which the caller was authenticated. */
  readonly authRevision: number;
}

export class AccessRules {
  readonly #state: AccessState;
  readonly #caller: ModelCaller;
  readonly #keysOf: (lease: bigint) => Iterable<string>;

  constructor(
    state: AccessState,
    caller: ModelCaller,
    keysOf: (lease: bigint) => Iterable<string> = () => [],
  ) {
    this.#state = state;
    this.#caller = caller;
    this.#keysOf = keysOf;
  }

  /** Returns whether the caller has permission for a log entry, so that members must apply it. */
  allowsEntry(request: InternalRaftRequest): boolean {
    if (!this.#state.isEnabled) return true;
    if (request.put !== undefined) return this.allowsPut(request.put);
    if (request.deleteRange !== undefined) return this.allowsDeletion(request.deleteRange);
    if (request.txn !== undefined) return this.allowsTxn(request.txn);
    if (request.leaseRevoke !== undefined) return this.#allowsLease(request.leaseRevoke.ID);
    const isOfUsers = Object.entries(request).some(
      ([name, value]) =>
        name.startsWith('auth') && name !== 'authenticate' && (value as unknown) !== undefined,
    );
    return !isOfUsers || isRoot(this.#state, this.#caller.user);
  }

  allowsRange(access: Access, key: Uint8Array, rangeEnd: Uint8Array): boolean {
    return this.#allows(access, keyText(key), keyText(rangeEnd));
  }

  allowsPut({ key, lease, prevKv }: PutRequest): boolean {
    const name = keyText(key);
    return (
      this.#allows('write', name) &&
      this.#allowsLease(lease) &&
      (!prevKv || this.#allows('read', name))
    );
  }

  allowsDeletion({ key, rangeEnd, prevKv }: DeleteRangeRequest): boolean {
    return (
      this.allowsRange('write', key, rangeEnd) &&
      (!prevKv || this.allowsRange('read', key, rangeEnd))
    );
  }

  /** Checks a Txn. It needs the permissions for both branches, whichever is taken. */
  allowsTxn({ compare, success, failure }: TxnRequest): boolean {
    return (
      compare.every(({ key, rangeEnd }) => this.allowsRange('read', key, rangeEnd)) &&
      [...success, ...failure].every((op) => this.#allowsOp(op))
    );
  }

  #allowsOp({ request }: RequestOp): boolean {
    switch (request?.$case) {
      case 'requestRange':
        return this.allowsRange('read', request.value.key, request.value.rangeEnd);
      case 'requestPut':
        return this.allowsPut(request.value);
      case 'requestDeleteRange':
        return this.allowsDeletion(request.value);
      case 'requestTxn':
        return this.allowsTxn(request.value);
      case undefined:
        return true;
    }
  }

  /** Checks write permission for all keys of a lease, because they are deleted with it. */
  #allowsLease(lease: bigint): boolean {
    if (isRoot(this.#state, this.#caller.user)) return true;
    return [...this.#keysOf(lease)].every((key) => this.#allows('write', key));
  }

  #allows(access: Access, key: string, end = ''): boolean {
    if (!this.#state.isEnabled) return true;
    const { user, authRevision } = this.#caller;
    return authRevision >= this.#state.revision && may(this.#state, user, access, [key, end]);
  }
}
