/**
 * Logs a user in: turns a name and a password into a token (etcd v3.7.1 server/etcdserver/v3_server.go,
 * `Authenticate`). This member checks the password after a linearizable read. A log entry then informs all members of
 * the login. If users changed between the check and that entry, the password may be outdated, and the login restarts:
 *
 * ```
 *   read index ─▶ compare with the hash ─▶ log entry, without the password ─▶ token
 *        ▲                                            │
 *        └──────── users changed meanwhile ───────────┘
 * ```
 */
import type { AuthState } from '@kv/auth';
import { errorOf } from '@kv/base';
import type { BudgetAccount, MemoryBudget } from '@kv/load';
import { AuthenticateRequest, AuthenticateResponse } from '@kv/proto';
import { RpcCode, RpcError, type UnaryCall } from '@kv/rpc';
import type { PasswordHasher } from '../../ports/passwords.js';
import { AuthField, encodeAuthenticate } from '../../requests/auth-codec.js';
import type { Login, Outcome } from '../../requests/outcome.js';
import type { Proposer } from '../../replication/proposer.js';
import type { ReadIndexRounds } from '../../replication/read-index-rounds.js';
import type { ResponseHeaders } from '../../context/header.js';
import { isAbandoned } from '../../pipeline/abandoned-call.js';
import { readRequest } from '../../pipeline/request-bytes.js';
import type { LoginAttempts } from './login-attempts.js';
import { failedWith, rpcErrorOf } from '../../pipeline/status.js';

/**
 * The longest password in bytes, because bcrypt reads no more. As in etcd, a longer password cannot be set, but a login
 * ignores the excess: early releases of etcd 3.5 accepted longer passwords, and their users still send them in full.
 */
export const PASSWORD_BYTES_MAX = 72;

/** The estimated memory of a login in progress, excluding the bytes of the request. */
const LOGIN_BYTES = 2048;
/**
 * A login is charged this multiple of its request's size, because it holds the request as bytes, and as strings of up
 * to two bytes a character.
 */
const COPIES_OF_REQUEST = 3;
const CANCELLED = new RpcError(RpcCode.cancelled, 'context canceled');

/** Issues the token that a user presents after logging in. */
export interface LoginTokens {
  /**
   * Returns the random part of a new simple token. It goes into the login's log entry, so that all members learn the
   * token. Signed tokens need none, and return an empty string.
   */
  newPrefix(): string;
  /** Returns the token for a login whose log entry has been applied. */
  issue(login: Login): Promise<string>;
}

/** The logins that no quorum confirms. See `pipeline/access/unconfirmed-logins.ts`. */
export interface LocalLogins {
  isOn(): boolean;
  /** Returns the error for a password that does not match this member's copy of the users, or that has failed to do so too often. */
  readonly refusal: (reason: 'authFailed' | 'tooManyRequests') => RpcError;
  /** Records a login whose password was right. Returns undefined if the user does not have the role root. */
  admit(user: string): { readonly token: string; readonly revision: number } | undefined;
}

export interface LoginParts {
  readonly auth: Pick<AuthState, 'isEnabled' | 'revision' | 'findUser'>;
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  readonly readIndex: Pick<ReadIndexRounds, 'join'>;
  readonly headers: ResponseHeaders;
  readonly passwords: PasswordHasher;
  readonly tokens: LoginTokens;
  readonly attempts: LoginAttempts;
  /** Absent where no member can withdraw. */
  readonly local?: LocalLogins;
  /** The memory budget that is charged for logins in progress. */
  readonly budget?: MemoryBudget;
}

export function logIn(call: UnaryCall, parts: LoginParts): void {
  const request = readRequest(call, () => AuthenticateRequest.decode(call.request));
  if (request !== undefined) new LoggingIn(call, request, parts).begin();
}

/**
 * One login in progress. It drops its reference to the request when it ends, because a queue that it has joined may
 * keep this object alive for some time longer.
 */
class LoggingIn {
  readonly #parts: LoginParts;
  readonly #account: BudgetAccount | undefined;
  readonly #ended = new AbortController();
  #open: { readonly call: UnaryCall; readonly request: AuthenticateRequest } | undefined;

  constructor(call: UnaryCall, request: AuthenticateRequest, parts: LoginParts) {
    this.#open = { call, request };
    this.#parts = parts;
    this.#account = parts.budget?.open({
      client: call.peer.address,
      what: 'a waiting login',
      shed: () => {
        this.#fail(rpcErrorOf('tooManyRequests'));
      },
    });
    this.#account?.hold(LOGIN_BYTES + COPIES_OF_REQUEST * call.request.length);
    call.onCancel(() => {
      this.#cancelled();
    });
  }

  begin(): void {
    const { local } = this.#parts;
    if (local?.isOn() === true) {
      this.#check(local);
      return;
    }
    this.#parts.readIndex.join({
      isForClient: true,
      ready: () => {
        this.#check();
      },
      failed: (failure) => {
        this.#fail(rpcErrorOf(failure));
      },
    });
  }

  /** `unconfirmed` is given if no linearizable read came first, so that the users may be outdated. */
  #check(unconfirmed?: LocalLogins): void {
    if (this.#open === undefined) return;
    const { auth, attempts, passwords, local } = this.#parts;
    const { name, password } = this.#open.request;
    const { peer } = this.#open.call;
    const user = auth.findUser(name);
    if (!auth.isEnabled || user?.noPassword === true) {
      this.#fail(rpcErrorOf(auth.isEnabled ? 'noPasswordUser' : 'authNotEnabled'));
      return;
    }
    const refusal = unconfirmed?.refusal ?? rpcErrorOf;
    const isConfirmed = unconfirmed === undefined;
    const succeeded = attempts.begin({
      user: name,
      password,
      address: peer.address,
      userExists: user !== undefined,
      isConfirmed,
    });
    if (succeeded === undefined) {
      this.#fail(refusal('tooManyRequests'));
      return;
    }
    const { revision } = auth;
    // The comparison also runs for a user who does not exist, so that the response time does not reveal which users
    // exist.
    passwords
      .matches(password, user?.passwordHash, { peer, signal: this.#ended.signal })
      .then((isRight) => {
        if (!isRight) throw refusal('authFailed');
        succeeded();
        if (local?.isOn() === true) this.#admitLocally(local, revision);
        else if (isConfirmed) this.#propose(revision);
        // The member has returned to the cluster during the comparison.
        else this.begin();
      })
      .catch(this.#failWith);
  }

  #admitLocally(local: LocalLogins, revision: number): void {
    if (this.#open === undefined) return;
    const isCurrent = this.#parts.auth.revision === revision;
    const admitted = isCurrent ? local.admit(this.#open.request.name) : undefined;
    if (admitted === undefined) this.#fail(rpcErrorOf('noLeader'));
    else this.#reply(admitted.token, admitted.revision);
  }

  /** Proposes the login's log entry. `revision` is the auth revision at which the password was checked. */
  #propose(revision: number): void {
    if (this.#open === undefined) return;
    this.#account?.progress();
    const { proposer, tokens } = this.#parts;
    const request = encodeAuthenticate(this.#open.request.name, tokens.newPrefix());
    proposer.propose(proposer.draft(AuthField.authenticate, request), {
      remote: this.#open.call.peer.address,
      isAbandoned: () => this.#open === undefined || isAbandoned(this.#open.call),
      applied: (outcome) => {
        this.#applied(outcome, revision);
      },
      failed: (failure) => {
        this.#fail(rpcErrorOf(failure));
      },
    });
  }

  #applied(outcome: Outcome, revision: number): void {
    if (outcome.type === 'rejected') this.#fail(rpcErrorOf(outcome.reason));
    else if (outcome.type === 'authenticate') {
      // If the auth revision has moved since the check, the password may have changed, so the login starts over.
      if (outcome.login.authRevision !== revision) this.begin();
      else this.#respond(outcome.login, outcome.revision);
    }
  }

  #respond(login: Login, storeRevision: number): void {
    this.#parts.tokens.issue(login).then((token) => {
      this.#reply(token, storeRevision);
    }, this.#failWith);
  }

  #reply(token: string, storeRevision: number): void {
    const header = this.#parts.headers.message(storeRevision);
    this.#end()?.reply(AuthenticateResponse.encode({ header, token }).finish());
  }

  readonly #failWith = (error: unknown): void => {
    this.#fail(failedWith(errorOf(error)));
  };

  /**
   * Fails a login whose client has cancelled it. The transport ignores this status, but the audit log records it, so a
   * client cannot hide a password guess by disconnecting early.
   */
  #cancelled(): void {
    this.#fail(CANCELLED);
  }

  #fail(error: RpcError): void {
    this.#end()?.fail(error);
  }

  /**
   * Ends the login and releases its memory. Returns the call to respond to, or undefined if the login had already
   * ended.
   */
  #end(): UnaryCall | undefined {
    const call = this.#open?.call;
    this.#open = undefined;
    this.#account?.close();
    this.#ended.abort(CANCELLED);
    return call;
  }
}
