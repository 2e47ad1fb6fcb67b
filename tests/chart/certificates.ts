/** Issues certificates as a user would before the install. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Authority } from '@kv/harness';

export interface Issued {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** A member takes a common name as the name of a user, so most subjects have only an organization. */
type Subject = `/CN=${string}` | `/O=${string}`;

/** Makes a CA below `folder`, and returns a function that issues the contents of a Secret, valid for clients and for servers. */
export function issuerIn(folder: string): (subject: Subject, hosts: readonly string[]) => Issued {
  const authority = new Authority(mkdtempSync(join(folder, 'certificates-')));
  const read = (file: string): string => readFileSync(file, 'utf8');
  return (subject, hosts) => {
    const [attribute, name = ''] = subject.split('=');
    const files = authority.issue(name, { hosts, hasCommonName: attribute === '/CN' });
    return { ca: read(files.authorityFile), cert: read(files.certFile), key: read(files.keyFile) };
  };
}

export function tlsSecret(name: string, { ca, cert, key }: Issued): object {
  const stringData = { 'ca.crt': ca, 'tls.crt': cert, 'tls.key': key };
  return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, stringData };
}
