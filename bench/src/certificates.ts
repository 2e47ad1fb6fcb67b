/** Makes a CA and certificates with `openssl`, as the guide for a production cluster does. */
import { join } from 'node:path';
import { runCommand } from './command.js';

const KEYS = { 'P-256': 'ec -pkeyopt ec_paramgen_curve:P-256', RSA: 'rsa:2048' };

export interface TlsFiles {
  readonly authorityFile: string;
  readonly certFile: string;
  readonly keyFile: string;
}

/** Makes a CA in `dir`. Returns a function that issues a certificate for a common name, valid for clients and for servers on 127.0.0.1. */
export async function makeAuthority(
  dir: string,
  keyType: keyof typeof KEYS,
): Promise<(name: string) => Promise<TlsFiles>> {
  const make = (name: string, ...more: readonly string[]): Promise<string> => {
    const request = `req -x509 -newkey ${KEYS[keyType]} -nodes -days 2 -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`;
    return runCommand('openssl', [...request.split(' '), ...more], { timeoutMs: 60_000, cwd: dir });
  };
  await make('ca');
  const extensions = [
    'basicConstraints=CA:FALSE',
    'subjectAltName=IP:127.0.0.1',
    'extendedKeyUsage=serverAuth,clientAuth',
  ].flatMap((extension) => ['-addext', extension]);
  return async (name) => {
    await make(name, '-CA', 'ca.crt', '-CAkey', 'ca.key', ...extensions);
    return {
      authorityFile: join(dir, 'ca.crt'),
      certFile: join(dir, `${name}.crt`),
      keyFile: join(dir, `${name}.key`),
    };
  };
}
