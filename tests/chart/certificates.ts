/** Issues certificates as a user would before the install. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCommand } from '@kv/bench/command';

export interface Issued {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** `subject` has the form of openssl, such as `/CN=root`. Each certificate is valid for clients and for servers. */
export type Issue = (subject: string, hosts: readonly string[]) => Promise<Issued>;

/** Makes a CA below `folder`. */
export async function makeAuthority(folder: string): Promise<Issue> {
  const cwd = mkdtempSync(join(folder, 'certificates-'));
  const read = (file: string): string => readFileSync(join(cwd, file), 'utf8');
  const make = (name: string, ...more: readonly string[]): Promise<string> => {
    const request = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -keyout ${name}.key -out ${name}.crt`;
    return runCommand('openssl', [...request.split(' '), ...more], { timeoutMs: 600_000, cwd });
  };
  await make('ca', '-subj', '/CN=ca');
  return async (subject, hosts) => {
    const extensions = [
      'basicConstraints=CA:FALSE',
      'extendedKeyUsage=serverAuth,clientAuth',
      `subjectAltName=${hosts.map((host) => `DNS:${host}`).join()}`,
    ].flatMap((extension) => ['-addext', extension]);
    await make('leaf', '-subj', subject, '-CA', 'ca.crt', '-CAkey', 'ca.key', ...extensions);
    return { ca: read('ca.crt'), cert: read('leaf.crt'), key: read('leaf.key') };
  };
}

export function tlsSecret(name: string, { ca, cert, key }: Issued): object {
  const stringData = { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
}
