/**
 * The interface for issuing and verifying signed auth tokens, such as JSON Web Tokens. Signing needs a library, so the
 * host process provides it.
 */

/** The claims in a signed token. */
export interface TokenClaims {
  readonly user: string;
  /** The auth revision (the version of users and roles) at the time when the token was issued. */
  readonly authRevision: number;
}

export interface VerifiedClaims extends TokenClaims {
  /** The token's expiry time in milliseconds since the Unix epoch, or Infinity if it never expires. */
  readonly expiresMs: number;
}

export interface SignedTokens {
  /** Issues a token with these claims. Rejects if this member has no private key and can only verify tokens. */
  issue(claims: TokenClaims): Promise<string>;
  /**
   * Resolves to a token's claims, or to undefined if the token is invalid or has expired. It never rejects. The member
   * caches the result, so a frequently used token is verified only once.
   */
  verify(token: string): Promise<VerifiedClaims | undefined>;
}
