/**
 * The tokens that clients present in place of a password. One interface covers simple tokens, which members keep in
 * memory, and signed tokens.
 */
import type { Clock } from '@kv/base';
import type { Caller } from '../../requests/caller.js';
import type { Login } from '../../requests/outcome.js';
import type { SignedTokens } from '../../ports/signed-tokens.js';

/** Cancels a wait. Its callback is not called afterwards. */
export type Cancel = () => void;

export const NOTHING_TO_CANCEL: Cancel = () => undefined;

const BEARER = 'Bearer ';

/** Removes the `Bearer` prefix, which a client may send before its token. */
export function bareToken(token: string): string {
  return token.startsWith(BEARER) ? token.slice(BEARER.length) : token;
}

/** A token that has been verified. It can be cached, so that the token need not be verified again for each request. */
export interface ValidToken {
  /**
   * Returns the token's user, or undefined if the token is no longer valid. The result is the same object until users
   * or roles change. Each call counts as a use, which extends the life of a simple token.
   */
  use(): Caller | undefined;
}

/** Receives the result of verifying a token: undefined if the token is not valid. */
export type TokenListener = (token: ValidToken | undefined) => void;

export interface Tokens {
  /**
   * Returns the random part of a new simple token. It goes into the login's log entry, so that all members learn the
   * token. Signed tokens need none, and return an empty string.
   */
  newPrefix(): string;
  /** Returns the token for a login whose log entry has been applied. */
  issue(login: Login): Promise<string>;
  /** Verifies a token. Calls `then` synchronously if that needs no waiting. */
  find(token: string, then: TokenListener): Cancel;
}

export function signedTokens(port: SignedTokens, clock: Pick<Clock, 'wallMs'>): Tokens {
  return {
    newPrefix: () => '',
    issue: ({ user, authRevision }) => port.issue({ user, authRevision }),
    find: (token, then) => {
      let isWanted = true;
      void port.verify(token).then((claims) => {
        if (!isWanted) return;
        then(claims && { use: () => (claims.expiresMs > clock.wallMs() ? claims : undefined) });
      });
      return () => {
        isWanted = false;
      };
    },
  };
}
