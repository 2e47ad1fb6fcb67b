/** What a JSON Web Token says of itself. Read for convenience only: nothing here is verified, the server does that. */
import { fromBase64 } from './bytes.js';

export interface TokenClaims {
  /** Seconds since 1970 (RFC 7519, `exp`). */
  readonly expiresAtSeconds: number | undefined;
  /** etcd's name for the user that the token stands for. */
  readonly user: string | undefined;
}

/** Undefined for any other token, such as etcd's simple ones, which have two parts. */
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
