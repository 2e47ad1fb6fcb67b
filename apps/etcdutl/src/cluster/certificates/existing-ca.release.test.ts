/** OpenSSL makes the CAs that an operator may bring, and judges the certificates that are issued with them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { need, needs, succeed, temporaryDirectory } from '@kv/harness';
import { afterAll, describe, expect, test } from 'vitest';
import {
  describeCertificate,
  issueMember,
  loadAuthority,
  type Authority,
  type Credentials,
} from './index.js';

const { path: dir, remove } = temporaryDirectory();
afterAll(remove);

const openssl = (line: string): Promise<string> =>
  succeed('openssl', line.split(' '), { cwd: dir });
const P256 = 'ecparam -genkey -name prime256v1';
const CA = 'basicConstraints=critical,CA:TRUE\nkeyUsage=critical,keyCertSign';

/** A later line of `extensions` overrides a default. */
async function make(
  name: string,
  { generator = P256, extensions = '', args = '-days 30', mask = 'utf8only' } = {},
): Promise<Credentials> {
  const key = await openssl(generator);
  writeFileSync(join(dir, `${name}.key`), key);
  writeFileSync(
    join(dir, 'config'),
    `[req]\nx509_extensions=x\nstring_mask=${mask}\ndistinguished_name=n\n[n]\n[x]\n${CA}\n${extensions}\n`,
  );
  const subject = `/C=DE/DC=example/O=Müller+OU=a/CN=${name}`;
  await openssl(
    `req -x509 -config config -utf8 -subj ${subject} -key ${name}.key -out ${name}.crt ${args}`,
  );
  return { key, cert: readFileSync(join(dir, `${name}.crt`), 'utf8') };
}

const load = (files: Credentials): Authority => loadAuthority({ ...files, nowMs: Date.now() });
const issue = (authority: Authority, host = 'm1.example'): string =>
  issueMember(authority, { hosts: [host], nowMs: Date.now() }).cert;

async function expectAccepted(authority: Authority): Promise<void> {
  writeFileSync(join(dir, 'member.crt'), issue(authority));
  expect(
    await openssl(
      'verify -x509_strict -purpose sslserver -CAfile root.crt -untrusted member.crt member.crt',
    ),
  ).toContain('OK');
  // Go compares the names byte by byte, whereas OpenSSL ignores their string types.
  writeFileSync(join(dir, 'trusted.crt'), authority.trusted);
  const dump = '-noout -nameopt dump_all,dump_der';
  expect((await openssl(`x509 -in member.crt -issuer ${dump}`)).replace('issuer', 'subject')).toBe(
    await openssl(`x509 -in trusted.crt -subject ${dump}`),
  );
}

describe('an existing CA', needs(need.programs('openssl')), () => {
  test.each([
    { generator: 'genrsa -traditional 2048' },
    { generator: 'genpkey -algorithm RSA' },
    { generator: 'ecparam -genkey -name secp384r1' },
    { generator: 'ecparam -genkey -name secp521r1' },
    { generator: 'genpkey -algorithm ed25519' },
    { extensions: 'subjectKeyIdentifier=01:02:03' },
    { mask: 'nombstr' },
    { mask: 'pkix' },
  ])('works with %j', async (options) => {
    await expectAccepted(load(await make('root', options)));
  });

  test.each([
    [{ generator: 'genrsa 1024' }, 'rsa with 1024 bits'],
    [{ generator: 'ecparam -genkey -name secp256k1' }, 'secp256k1'],
    [{ extensions: 'keyUsage=digitalSignature' }, 'may not sign others'],
    [{ extensions: 'extendedKeyUsage=serverAuth' }, 'cannot issue a valid client certificate'],
  ])('is refused with %j', async (options, message) => {
    const files = await make('root', options);
    expect(() => load(files)).toThrow(message);
  });

  test('may be an intermediate, which alone is trusted, within the limits of its root', async () => {
    const root = await make('root', {
      extensions: 'nameConstraints=critical,permitted;DNS:example',
    });
    const own = await make('own', { args: '-days 90 -CA root.crt -CAkey root.key' });
    await expectAccepted(load(own));
    const authority = load({ ...own, cert: root.cert + own.cert });
    await expectAccepted(authority);
    expect(authority.trusted).toBe(own.cert);
    expect(describeCertificate(issue(authority)).expiresMs).toBe(
      describeCertificate(root.cert).expiresMs,
    );
    expect(() => issue(authority, 'm1.invalid')).toThrow('m1.invalid');
  });
});
