/**
 * Implements `SignedTokens` with JSON Web Tokens that carry etcd's claims: `username`, `revision` (the auth revision)
 * and `exp`. A token is valid on every member that has the key. Only the configured signing method is accepted, so a
 * token's header cannot choose how the token is verified.
 */
import { createPrivateKey, createPublicKey, type KeyObject } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { errorOf, systemClock } from '@kv/base';
import type { SignedTokens, TokenClaims, VerifiedClaims } from '@kv/member';
import type * as Jose from 'jose';
import type { JWTPayload } from 'jose';
import { AuthTokenError } from './auth-token-error.js';
import type { JwtOptions, SigningMethod } from './token-options.js';
import { rpcErrorOf } from './wire-error.js';

/** A longer token is rejected without being parsed. */
const TOKEN_LENGTH_MAX = 8192;

interface Keys {
  /** The private key or shared secret; undefined on a member that can only verify tokens. */
  readonly signing: KeyObject | Uint8Array | undefined;
  readonly verifying: KeyObject | Uint8Array;
}

/**
 * Reads the key files, and throws an {@link AuthTokenError} if they are unusable. `wallMs` returns the time in
 * milliseconds since 1970.
 */
export function openJsonWebTokens(
  options: JwtOptions,
  wallMs: () => number = () => systemClock.wallMs(),
): SignedTokens {
  const { method, ttlMs } = options;
  const keys = readKeys(options);
  // The library is imported here, so that members with other token types never load it, and the first login does not
  // have to wait for it.
  const library = import('jose');
  return {
    issue: async ({ user, authRevision }) => {
      if (keys.signing === undefined) throw rpcErrorOf('verifyOnlyToken');
      const { SignJWT } = await library;
      return new SignJWT({ username: user, revision: authRevision })
        .setProtectedHeader({ alg: method, typ: 'JWT' })
        .setExpirationTime(Math.floor((wallMs() + ttlMs) / 1000))
        .sign(keys.signing);
    },
    verify: async (token) =>
      token.length > TOKEN_LENGTH_MAX
        ? undefined
        : verify(await library, token, keys.verifying, method, wallMs()),
  };
}

async function verify(
  { jwtVerify }: typeof Jose,
  token: string,
  key: KeyObject | Uint8Array,
  method: SigningMethod,
  nowMs: number,
): Promise<VerifiedClaims | undefined> {
  try {
    const checks = { algorithms: [method], currentDate: new Date(nowMs) };
    const { payload } = await jwtVerify(token, key, checks);
    const claims = claimsOf(payload);
    return claims && { ...claims, expiresMs: (payload.exp ?? Infinity) * 1000 };
  } catch {
    // All invalid tokens get the same result, so the client does not learn why its token was rejected.
    return undefined;
  }
}

function claimsOf({ username, revision }: JWTPayload): TokenClaims | undefined {
  if (typeof username !== 'string' || typeof revision !== 'number') return undefined;
  const authRevision = Math.floor(revision);
  return Number.isSafeInteger(authRevision) && authRevision >= 0
    ? { user: username, authRevision }
    : undefined;
}

/** The minimum size of an RSA key. Shorter keys are not secure, and the `jose` library refuses them. */
const RSA_BITS_MIN = 2048;
const CURVES: Readonly<Record<string, string>> = {
  ES256: 'prime256v1',
  ES384: 'secp384r1',
  ES512: 'secp521r1',
};

/** The kind of key that each family of signing methods needs, worded for error messages. */
const FAMILIES: Readonly<Record<string, string>> = {
  RS: `an RSA key of at least ${RSA_BITS_MIN} bits`,
  PS: `an RSA key of at least ${RSA_BITS_MIN} bits`,
  ES: 'a key of the curve of this method',
  Ed: 'an Ed25519 key',
};

function fits(
  method: SigningMethod,
  { asymmetricKeyType, asymmetricKeyDetails }: KeyObject,
): boolean {
  switch (method.slice(0, 2)) {
    case 'ES':
      return asymmetricKeyDetails?.namedCurve === CURVES[method];
    case 'Ed':
      return asymmetricKeyType === 'ed25519';
    default:
      return (
        asymmetricKeyType === 'rsa' && (asymmetricKeyDetails?.modulusLength ?? 0) >= RSA_BITS_MIN
      );
  }
}

function readKeys({ method, privateKeyFile, publicKeyFile }: JwtOptions): Keys {
  const secret = readFile('priv-key', privateKeyFile);
  const open = readFile('pub-key', publicKeyFile);
  if (method.startsWith('HS')) {
    if (secret === undefined) throw new AuthTokenError('missing-key', `${method} needs priv-key`);
    return { signing: secret, verifying: secret };
  }
  const signing = secret && parseKey('priv-key', method, () => createPrivateKey(secret));
  const verifying = open && parseKey('pub-key', method, () => createPublicKey(open));
  if (signing === undefined) {
    if (verifying === undefined) {
      throw new AuthTokenError('missing-key', `${method} needs pub-key, priv-key or both`);
    }
    return { signing, verifying };
  }
  const own = createPublicKey(signing);
  if (verifying !== undefined && !verifying.equals(own)) {
    throw new AuthTokenError('mismatched-keys', 'pub-key is not that of priv-key');
  }
  return { signing, verifying: own };
}

function readFile(option: string, path: string): Buffer | undefined {
  if (path === '') return undefined;
  try {
    const content = readFileSync(path);
    return content.length === 0 ? undefined : content;
  } catch (error) {
    throw new AuthTokenError('invalid-options', `${option}: ${errorOf(error).message}`, {
      cause: error,
    });
  }
}

/**
 * Parses a key and checks that it suits the signing method. The parser's own error is not passed on, because it might
 * quote the secret contents of the key file.
 */
function parseKey(option: string, method: SigningMethod, parse: () => KeyObject): KeyObject {
  let key: KeyObject | undefined;
  try {
    key = parse();
  } catch {
    // A key that cannot be parsed gets the same error below as an unsuitable one.
  }
  if (key !== undefined && fits(method, key)) return key;
  const wanted = FAMILIES[method.slice(0, 2)] ?? 'a key';
  throw new AuthTokenError('invalid-options', `${option}: ${method} needs ${wanted}, as PEM`);
}
