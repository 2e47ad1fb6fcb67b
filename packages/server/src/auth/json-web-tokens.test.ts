/** Goal: a member accepts exactly those JSON Web Tokens that a member with the same key has issued. */
import { createHmac, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { openJsonWebTokens } from './json-web-tokens.js';
import {
  parseTokenOptions,
  SIGNING_METHODS,
  type JwtOptions,
  type SigningMethod,
} from './token-options.js';

const directory = mkdtempSync(join(tmpdir(), 'jwt-'));
afterAll(() => {
  rmSync(directory, { recursive: true });
});

let files = 0;
function file(content: string | Buffer): string {
  files += 1;
  const path = join(directory, String(files));
  writeFileSync(path, content);
  return path;
}

interface Pair {
  readonly publicKey: KeyObject;
  readonly privateKey: KeyObject;
}
const filesOf = ({ publicKey, privateKey }: Pair) => ({
  open: file(publicKey.export({ type: 'spki', format: 'pem' })),
  secret: file(privateKey.export({ type: 'pkcs8', format: 'pem' })),
});

const rsa = filesOf(generateKeyPairSync('rsa', { modulusLength: 2048 }));
const ec = (namedCurve: string) => filesOf(generateKeyPairSync('ec', { namedCurve }));
const p256 = ec('prime256v1');
const hmac = { open: '', secret: file('a secret of some length, with a line break\n') };

function options(text: string): JwtOptions {
  const parsed = parseTokenOptions(text);
  if (parsed.type !== 'jwt') throw new Error(text);
  return parsed;
}

const NOW = 1_900_000_000_000;
const claims = { user: 'ann', authRevision: 7 };
const open = (text: string, nowMs = () => NOW) => openJsonWebTokens(options(text), nowMs);

describe('a token', () => {
  const keysOf: Readonly<
    Record<SigningMethod, { readonly open: string; readonly secret: string }>
  > = {
    RS256: rsa,
    RS384: rsa,
    RS512: rsa,
    PS256: rsa,
    PS384: rsa,
    PS512: rsa,
    ES256: p256,
    ES384: ec('secp384r1'),
    ES512: ec('secp521r1'),
    EdDSA: filesOf(generateKeyPairSync('ed25519')),
    HS256: hmac,
    HS384: hmac,
    HS512: hmac,
  };

  it.each(SIGNING_METHODS)('of %s is good on every member that has the key', async (method) => {
    const keys = keysOf[method];
    const base = `jwt,sign-method=${method}`;
    const token = await open(`${base},priv-key=${keys.secret}`).issue(claims);
    const verifier = keys.open === '' ? `priv-key=${keys.secret}` : `pub-key=${keys.open}`;
    expect(await open(`${base},${verifier}`).verify(token)).toMatchObject(claims);
    const payload: unknown = JSON.parse(
      Buffer.from(token.split('.')[1] ?? '', 'base64url').toString(),
    );
    expect(payload).toEqual({ username: 'ann', revision: 7, exp: NOW / 1000 + 300 });
  });

  it('ends with its time, also where it was seen before', async () => {
    let nowMs = NOW;
    const tokens = open(`jwt,sign-method=HS256,priv-key=${hmac.secret},ttl=1m`, () => nowMs);
    const token = await tokens.issue(claims);
    nowMs += 59_000;
    expect(await tokens.verify(token)).toMatchObject(claims);
    nowMs += 1000;
    expect(await tokens.verify(token)).toBeUndefined();
  });

  it('cannot be made with a public key alone', async () => {
    const verifier = open(`jwt,sign-method=ES256,pub-key=${p256.open}`);
    await expect(verifier.issue(claims)).rejects.toThrow(
      'auth: token signing attempted with verify-only key',
    );
  });
});

describe('is no token:', () => {
  const encode = (value: unknown): string =>
    Buffer.from(JSON.stringify(value)).toString('base64url');
  const secret = 'the secret';
  const signed = (header: object, payload: object, key: string | Buffer = secret): string => {
    const body = `${encode(header)}.${encode(payload)}`;
    return `${body}.${createHmac('sha256', key).update(body).digest('base64url')}`;
  };
  const header = { alg: 'HS256', typ: 'JWT' };
  const payload = { username: 'ann', revision: 7 };
  const path = file(secret);

  it('its counterparts are', async () => {
    const tokens = open(`jwt,sign-method=HS256,priv-key=${path}`);
    expect(await tokens.verify(signed(header, payload))).toMatchObject(claims);
    expect(await tokens.verify(signed(header, { ...payload, exp: NOW / 1000 + 1 }))).toMatchObject(
      claims,
    );
  });

  it.each([
    ['nothing', ''],
    ['words', 'a.b.c'],
    ['one without a signature', `${encode({ alg: 'none' })}.${encode(payload)}.`],
    ['one of another method', signed({ ...header, alg: 'HS512' }, payload)],
    ['one whose method is written otherwise', signed({ ...header, alg: 'hs256' }, payload)],
    ['one with another key', signed(header, payload, 'other')],
    ['one that is over', signed(header, { ...payload, exp: NOW / 1000 })],
    ['one that is not good yet', signed(header, { ...payload, nbf: NOW / 1000 + 1 })],
    ['one without a user', signed(header, { revision: 7 })],
    ['one whose user is a number', signed(header, { ...payload, username: 7 })],
    ['one without a revision', signed(header, { username: 'ann' })],
    ['one whose revision is text', signed(header, { ...payload, revision: '7' })],
    ['one below zero', signed(header, { ...payload, revision: -1 })],
    ['one that demands what is not known', signed({ ...header, crit: ['x'], x: 1 }, payload)],
    ['a long one', signed(header, { ...payload, x: 'x'.repeat(8192) })],
  ])('%s', async (_, token) => {
    const tokens = open(`jwt,sign-method=HS256,priv-key=${path}`);
    expect(await tokens.verify(token)).toBeUndefined();
  });

  it('one signed with the public key as if that were a secret', async () => {
    const forged = signed(header, payload, readFileSync(rsa.open));
    const tokens = open(`jwt,sign-method=RS256,pub-key=${rsa.open}`);
    expect(await tokens.verify(forged)).toBeUndefined();
  });
});

describe('no start with', () => {
  const invalid = 'auth: invalid auth options';
  it.each([
    ['foo', invalid],
    ['jwt', invalid],
    ['jwt,sign-method=none', invalid],
    ['jwt,sign-method', invalid],
    ['jwt,sign-method=ES256,sign-method=ES256', invalid],
    [`jwt,sign-method=ES256,priv-key=${p256.secret},ttl=soon`, invalid],
    [`jwt,sign-method=ES384,priv-key=${p256.secret}`, invalid],
    [`jwt,sign-method=RS256,priv-key=${p256.secret}`, invalid],
    [`jwt,sign-method=ES256,priv-key=${join(directory, 'absent')}`, invalid],
    [`jwt,sign-method=ES256,priv-key=${hmac.secret}`, invalid],
    ['jwt,sign-method=ES256', 'auth: missing key data'],
    [`jwt,sign-method=HS256,pub-key=${hmac.secret}`, 'auth: missing key data'],
    [
      `jwt,sign-method=ES256,priv-key=${p256.secret},pub-key=${ec('prime256v1').open}`,
      "auth: public and private keys don't match",
    ],
  ])('%s', (text, message) => {
    expect(() => open(text)).toThrow(message);
  });
});
