/**
 * Remembers the user and password that a token stood for when it was accepted, in order to detect a later revocation.
 *
 * A request or stream may outlive its token, which expires or, if it is signed, is outdated by any change of users. But
 * it must not outlive the password that the token was issued for. The check compares password hashes, so it works
 * whether the member learns of a change from the log or from a snapshot.
 */
import type { AuthState } from '@kv/auth';
import type { Identifiable } from '../caller.js';
import { tokenOf } from './identities.js';

type Users = Pick<AuthState, 'findUser' | 'revision'>;

export class Credentials {
  readonly user: string;
  readonly #authRevision: number;
  #passwordHash: Uint8Array | undefined;

  private constructor(user: string, authRevision: number, auth: Users) {
    this.user = user;
    this.#authRevision = authRevision;
    this.#passwordHash = auth.findUser(user)?.passwordHash;
  }

  /**
   * Captures the caller's credentials. Returns undefined if the caller is unknown, or is identified by a client
   * certificate, which does not depend on a password.
   */
  static of(call: Identifiable, auth: Users): Credentials | undefined {
    const { caller } = call;
    if (caller === undefined || tokenOf(call) === undefined) return undefined;
    const credentials = new Credentials(caller.user, caller.authRevision, auth);
    // A token with an older auth revision may have been issued for an earlier password, so it must not be tied to the
    // user's current password hash.
    if (caller.authRevision < auth.revision) credentials.#passwordHash = undefined;
    return credentials;
  }

  /** Whether the user has been deleted, or the password has changed, since the token was issued. */
  isRevoked(auth: Users): boolean {
    const now = auth.findUser(this.user)?.passwordHash;
    // This member lags and has not yet passed the auth revision of the login. The changes that it applies now came
    // before the login and do not revoke the token, so remember the user's current password hash as the token's.
    if (auth.revision <= this.#authRevision) {
      this.#passwordHash = now;
      return false;
    }
    const before = this.#passwordHash;
    return now === undefined || before === undefined || Buffer.compare(now, before) !== 0;
  }
}
