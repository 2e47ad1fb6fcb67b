/** Reads the claims of a JSON Web Token. Nothing is verified here; the server does that. */
import { fromBase64 } from './bytes.js';

export interface TokenClaims {
  /** Seconds since 1970 (RFC 7519, `exp`). */
  readonly expiresAtSeconds: number | undefined;
  /** The user that the token stands for, from etcd's claim `username`. */
  readonly user: string | undefined;
}

/** Returns undefined if the token is not a JWT. etcd's simple tokens, for example, have only two parts. */
export function claimsOf(token: string): TokenClaims | undefined {
  const [, payload, signature] = token.split('.');
  if (payload === undefined || signature === undefined) return undefined;
  try {
    const claims: unknown = JSON.parse(new TextDecoder().decode(fromBase64(payload)));
    if (typeof claims !== 'object' || claims === null) return undefined;
    const { exp, username } = claims as { readonly exp?: unknown; readonly username?: unknown };
    return {
      expiresAtSeconds: typeof exp === 'number' ? exp : undefined,
      user: typeof username === 'string' ? username : undefined,
    };
  } catch {
    return undefined;
  }
}
