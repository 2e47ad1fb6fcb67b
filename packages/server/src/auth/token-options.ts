/**
 * Parses the value of `--auth-token`: `simple`, `jwt,sign-method=ES256,priv-key=...`, or the empty string (etcd v3.7.1
 * server/auth/store.go, options.go).
 */
import { parseDuration, toMs } from '@kv/base';
import { AuthTokenError } from './auth-token-error.js';

// prettier-ignore
export const SIGNING_METHODS = [
  'RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512',
  'ES256', 'ES384', 'ES512', 'EdDSA', 'HS256', 'HS384', 'HS512',
] as const;
export type SigningMethod = (typeof SIGNING_METHODS)[number];

export interface JwtOptions {
  readonly type: 'jwt';
  readonly method: SigningMethod;
  /** The paths of the key files. A path is empty if its option was not given. */
  readonly publicKeyFile: string;
  readonly privateKeyFile: string;
  readonly ttlMs: number;
  /** The names of options that were given but are not recognized. They are logged as a warning. */
  readonly unknown: readonly string[];
}

export type TokenOptions =
  | { readonly type: 'simple' }
  /** The member issues no tokens and accepts none. */
  | { readonly type: 'none' }
  | JwtOptions;

const KNOWN: ReadonlySet<string> = new Set(['sign-method', 'pub-key', 'priv-key', 'ttl']);
const TTL = '5m';

/** Parses the flag's value, and throws an {@link AuthTokenError} if it is invalid. */
export function parseTokenOptions(text: string): TokenOptions {
  const [type = '', ...rest] = text.split(',');
  const options = new Map<string, string>();
  for (const item of rest) {
    const [key = '', value, more] = item.split('=');
    if (value === undefined || more !== undefined || options.has(key)) {
      throw new AuthTokenError('invalid-options', `${item} is not a new key=value`);
    }
    options.set(key, value);
  }
  if (type === '' || type === 'simple') return { type: type === '' ? 'none' : type };
  if (type !== 'jwt') throw new AuthTokenError('invalid-options', `unknown token type ${type}`);
  return jwtOptions(options);
}

function jwtOptions(options: ReadonlyMap<string, string>): JwtOptions {
  const name = options.get('sign-method') ?? '';
  const method = SIGNING_METHODS.find((one) => one === name);
  if (method === undefined) {
    const all = SIGNING_METHODS.join(', ');
    throw new AuthTokenError('invalid-options', `sign-method must be one of ${all}`);
  }
  const ttlText = options.get('ttl') ?? '';
  const ttl = parseDuration(ttlText === '' ? TTL : ttlText);
  if (!ttl.ok || ttl.value <= 0n) {
    throw new AuthTokenError('invalid-options', 'ttl must be a duration such as 5m');
  }
  const file = (key: string): string => options.get(key) ?? '';
  return {
    type: 'jwt',
    method,
    publicKeyFile: file('pub-key'),
    privateKeyFile: file('priv-key'),
    ttlMs: toMs(ttl.value),
    unknown: [...options.keys()].filter((key) => !KNOWN.has(key)),
  };
}
