/**
 * The `etcdserverpb.Auth` service: users, roles, permissions and logins. Changes go through the Raft log, and
 * `state/permissions.ts` authorizes them when they are applied. Queries write no log entry: they are linearizable reads
 * of the member's own state.
 */
import { PermissionType, ROOT, type AuthState, type Permission as AuthPermission } from '@kv/auth';
import { errorOf } from '@kv/base';
import { keyToBytes, type MvccStore } from '@kv/mvcc';
import {
  AuthEnableResponse,
  type AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleListResponse,
  AuthStatusResponse,
  type AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserListResponse,
  type Permission,
  type ResponseHeader,
} from '@kv/proto';
import { REPORT_UNUSED_PASSWORD, withUnusedPassword } from '@kv/proto/unused-password';
import type { UnaryCall, UnaryHandler } from '@kv/rpc';
import type { AuthField } from '../../requests/auth-codec.js';
import type { Command } from '../../requests/command.js';
import type { Draft } from '../../replication/proposer.js';
import { adminProblem } from '../../state/permissions.js';
import { CallWaiter, type AnswerOutcome } from '../../pipeline/call-waiter.js';
import { readRequest } from '../../pipeline/request-bytes.js';
import { failedWith, nameTooLong, rpcErrorOf, type CallProblem } from '../../pipeline/status.js';
import type { Identifiable } from '../../pipeline/caller.js';
import { Credentials } from '../../pipeline/access/credentials.js';
import { logIn, PASSWORD_BYTES_MAX, type LoginParts } from './login.js';
import type { PasswordRequest } from './password-requests.js';

export interface AuthServiceParts extends LoginParts {
  readonly auth: AuthState;
  readonly store: Pick<MvccStore, 'revision'>;
}

type Call = UnaryCall & Identifiable;

/**
 * The permission that `RoleGet` reports for the role `root`: read and write on all keys, regardless of what the role
 * was granted.
 */
const ROOT_PERMISSION: Permission = {
  permType: 2,
  key: new Uint8Array(0),
  rangeEnd: Uint8Array.of(0),
};

/**
 * The longest name of a user or role. A name is a key in etcd's database, and bbolt allows no longer keys. A longer
 * name would make every backup fail and would stop the etcd members of a mixed cluster. It is refused before it is
 * proposed, not when it is applied, because older releases apply such an entry and all members must agree.
 */
const NAME_BYTES_MAX = 32_768;

export class AuthService {
  readonly #parts: AuthServiceParts;

  constructor(parts: AuthServiceParts) {
    this.#parts = parts;
  }

  readonly authenticate = (call: Call): void => {
    logIn(call, this.#parts);
  };

  change(field: AuthField): UnaryHandler {
    const { proposer } = this.#parts;
    return (call: Call) => {
      // Copy the request into a log entry now, because the request's bytes are no longer valid after the wait for the
      // read index.
      const draft = readRequest(call, () => proposer.draft(field, call.request, call.caller));
      if (draft === undefined) return;
      this.#whenAllowed(call, () => {
        this.#propose(call, draft);
      });
    };
  }

  changeWithPassword(field: AuthField, read: (bytes: Uint8Array) => PasswordRequest): UnaryHandler {
    const { proposer, passwords } = this.#parts;
    return (call: Call) => {
      const request = readRequest(call, () => read(call.request));
      if (request === undefined) return;
      const { password, encode, changedUser } = request;
      const credentials = Credentials.of(call, this.#parts.auth);
      const propose = (hash: Uint8Array | undefined): void => {
        if (this.#failIfRevoked(call, credentials)) return;
        const isAsked = call.metadata.get(REPORT_UNUSED_PASSWORD) !== undefined;
        const respond =
          isAsked && changedUser !== undefined ? this.#reportOn(changedUser) : this.#respond;
        this.#propose(call, proposer.draft(field, encode(hash), call.caller), respond);
      };
      // Authorize first: hashing a password is expensive, and a caller without permission must not be able to cause
      // that work.
      this.#whenAllowed(call, () => {
        if (password === undefined) propose(undefined);
        else if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
          call.fail(rpcErrorOf('passwordTooLong'));
        } else {
          const ended = new AbortController();
          call.onCancel(() => {
            ended.abort(rpcErrorOf('abandoned'));
          });
          const client = { peer: call.peer, signal: ended.signal };
          passwords.hash(password, client).then(propose, (error: unknown) => {
            call.fail(failedWith(errorOf(error)));
          });
        }
      });
    };
  }

  /** Waits for a linearizable read, then calls `then` if the caller may change users and roles. Otherwise it fails the request. */
  #whenAllowed(call: Call, then: () => void): void {
    this.#afterReadIndex(call, () => {
      const problem = this.#adminProblem(call);
      if (problem === undefined) then();
      else call.fail(rpcErrorOf(problem));
    });
  }

  #propose(call: Call, draft: Draft, respond: AnswerOutcome = this.#respond): void {
    const problem = problemOf(draft.command);
    const nameBytes = newNameBytesOf(draft.command);
    if (problem !== undefined) call.fail(rpcErrorOf(problem));
    else if (nameBytes > NAME_BYTES_MAX) call.fail(nameTooLong(nameBytes, NAME_BYTES_MAX));
    else if (!call.cancelled) this.#parts.proposer.propose(draft, new CallWaiter(call, respond));
  }

  /**
   * Sends the response to a change of users or roles. All of these responses consist of a header alone, so one encoder
   * serves them all.
   */
  readonly #respond: AnswerOutcome = (call, outcome) => {
    call.reply(this.#responseTo(outcome));
  };

  /** Like `#respond`, for a client that wants to know whether this user can use a new password. */
  #reportOn(user: string): AnswerOutcome {
    return (call, outcome) => {
      const response = this.#responseTo(outcome);
      const isUnused = this.#parts.auth.findUser(user)?.noPassword === true;
      call.reply(isUnused ? withUnusedPassword(response) : response);
    };
  }

  #responseTo(outcome: Parameters<AnswerOutcome>[1]): Uint8Array {
    const revision = 'revision' in outcome ? outcome.revision : this.#parts.store.revision;
    const header = this.#parts.headers.message(revision);
    return AuthEnableResponse.encode({ header }).finish();
  }

  #afterReadIndex(call: Call, then: () => void): void {
    const credentials = Credentials.of(call, this.#parts.auth);
    this.#parts.readIndex.join({
      ready: () => {
        if (!call.cancelled && !this.#failIfRevoked(call, credentials)) then();
      },
      failed: (failure) => {
        call.fail(rpcErrorOf(failure));
      },
    });
  }

  /**
   * Fails the request, and returns true, if its token was revoked while the request waited.
   *
   * A member that lags can accept a revoked token, and learn of the revocation only while the request waits for the
   * read index. The check cannot be left to the applier, which must decide as etcd does and looks only at the user's
   * roles.
   */
  #failIfRevoked(call: Call, credentials: Credentials | undefined): boolean {
    const { auth } = this.#parts;
    if (!auth.isEnabled || credentials?.isRevoked(auth) !== true) return false;
    call.fail(rpcErrorOf('invalidAuthToken'));
    return true;
  }

  /**
   * Builds a read-only method. After a linearizable read, `respond` returns the encoded response or the reason for a
   * refusal.
   */
  query<Request>(
    { decode }: { readonly decode: (bytes: Uint8Array) => Request },
    respond: (request: Request, call: Call, header: ResponseHeader) => Uint8Array | CallProblem,
  ): UnaryHandler {
    return (call: Call) => {
      const request = readRequest(call, () => decode(call.request));
      if (request === undefined) return;
      this.#afterReadIndex(call, () => {
        const { headers, store } = this.#parts;
        const response = respond(request, call, headers.message(store.revision));
        if (typeof response === 'string') call.fail(rpcErrorOf(response));
        else call.reply(response);
      });
    };
  }

  readonly status = (_: unknown, _call: Call, header: ResponseHeader): Uint8Array => {
    const { isEnabled: enabled, revision } = this.#parts.auth;
    const authRevision = BigInt(revision);
    return AuthStatusResponse.encode({ header, enabled, authRevision }).finish();
  };

  readonly user = (
    { name }: AuthUserGetRequest,
    call: Call,
    header: ResponseHeader,
  ): Uint8Array | CallProblem => {
    const problem = this.#adminProblem(call);
    if (problem !== undefined && call.caller?.user !== name) return problem;
    const user = this.#parts.auth.findUser(name);
    if (user === undefined) return 'userNotFound';
    return AuthUserGetResponse.encode({ header, roles: [...user.roles] }).finish();
  };

  readonly users = (_: unknown, call: Call, header: ResponseHeader): Uint8Array | CallProblem =>
    this.#adminProblem(call) ??
    AuthUserListResponse.encode({ header, users: [...this.#parts.auth.userNames()] }).finish();

  readonly role = (
    { role: name }: AuthRoleGetRequest,
    call: Call,
    header: ResponseHeader,
  ): Uint8Array | CallProblem => {
    const { auth } = this.#parts;
    const problem = this.#adminProblem(call);
    const own = auth.findUser(call.caller?.user ?? '')?.roles ?? [];
    if (problem !== undefined && !own.includes(name)) return problem;
    const role = auth.findRole(name);
    if (role === undefined) return 'roleNotFound';
    const perm = name === ROOT ? [ROOT_PERMISSION] : role.permissions.map(wirePermissionOf);
    return AuthRoleGetResponse.encode({ header, perm }).finish();
  };

  readonly roles = (_: unknown, call: Call, header: ResponseHeader): Uint8Array | CallProblem =>
    this.#adminProblem(call) ??
    AuthRoleListResponse.encode({ header, roles: [...this.#parts.auth.roleNames()] }).finish();

  #adminProblem(call: Call): CallProblem | undefined {
    const { auth } = this.#parts;
    return auth.isEnabled ? adminProblem(call.caller, { auth }) : undefined;
  }
}

function wirePermissionOf({ type, key, rangeEnd }: AuthPermission): Permission {
  return {
    permType: type,
    key: keyToBytes(key),
    rangeEnd: keyToBytes(rangeEnd),
  };
}

/** Refuses to grant a permission of an unknown type, because it would grant nothing. etcd accepts such a permission. */
function problemOf(command: Command): CallProblem | undefined {
  if (command.type !== 'auth' || command.operation.type !== 'roleGrantPermission') return undefined;
  const { permission } = command.operation;
  const isKnown = permission === undefined || TYPES.has(permission.type);
  return isKnown ? undefined : 'invalidAuthManagement';
}

/** Returns the length in bytes of the name of the user or role that the command adds, or 0 if it adds neither. */
function newNameBytesOf(command: Command): number {
  if (command.type !== 'auth') return 0;
  const { operation } = command;
  const adds = operation.type === 'userAdd' || operation.type === 'roleAdd';
  return adds ? Buffer.byteLength(operation.name) : 0;
}

const TYPES: ReadonlySet<number> = new Set(Object.values(PermissionType));
