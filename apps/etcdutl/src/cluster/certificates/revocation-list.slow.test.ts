/** Goal: other programs can read our revocation lists. Method: let OpenSSL verify and print them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { need, needs, run, temporaryDirectory } from '@kv/harness';
import { expect, it } from 'vitest';
import { createAuthority, createRevocationList } from './index.js';

it.each([[[]], [['0f', '8a01', `40${'ab'.repeat(15)}`]]])(
  'OpenSSL reads the list %j',
  needs(need.programs('openssl')),
  async (serials: string[]) => {
    using directory = temporaryDirectory();
    const nowMs = Date.now();
    const authority = createAuthority({ name: 'ca', nowMs });
    writeFileSync(join(directory.path, 'ca.crt'), authority.cert);
    writeFileSync(join(directory.path, 'list'), createRevocationList(authority, serials, nowMs));
    const args = 'crl -inform DER -in list -CAfile ca.crt -noout -text'.split(' ');
    const { stdout, stderr } = await run('openssl', args, { cwd: directory.path });
    expect(stdout + stderr).toContain('verify OK');
    const ca = await run('openssl', ['x509', '-in', 'ca.crt', '-noout', '-text'], {
      cwd: directory.path,
    });
    const [, keyId = 'none'] = /Subject Key Identifier:\s+(\S+)/.exec(ca.stdout) ?? [];
    expect(stdout).toMatch(new RegExp(`Authority Key Identifier:\\s+(keyid:)?${keyId}`));
    expect(stdout).toMatch(new RegExp(`CRL Number:\\s+${serials.length + 1}\\s`));
    expect(stdout.toLowerCase().match(/(?<=serial number: )\w+/g) ?? []).toEqual(serials);
  },
);
