/** Makes certificates with the settings of the page "Generate Certificates Manually" in Kubernetes' manual. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TlsFiles } from '@kv/harness';

const filesIn = (folder: string, name: string): TlsFiles => ({
  authorityFile: join(folder, 'ca.pem'),
  certFile: join(folder, `${name}.pem`),
  keyFile: join(folder, `${name}.key`),
});

function run(cwd: string, command: string, input = ''): string {
  const [program = '', ...args] = command.split(' ');
  return execFileSync(program, args, { cwd, input, encoding: 'utf8', stdio: 'pipe' });
}

/** Creates a CA, and returns a function that issues certificates. Their key usage lacks `digitalSignature`. */
export function openssl(folder: string): (name: string, usages?: string) => TlsFiles {
  const request = 'openssl req -newkey rsa:2048 -nodes';
  run(folder, `${request} -x509 -subj /CN=127.0.0.1 -days 1000 -keyout ca.key -out ca.pem`);
  return (name, usages = 'serverAuth,clientAuth') => {
    const extensions = [
      'authorityKeyIdentifier=keyid,issuer:always',
      'basicConstraints=CA:FALSE',
      'keyUsage=keyEncipherment,dataEncipherment',
      `extendedKeyUsage=${usages}`,
      'subjectAltName=IP:127.0.0.1',
    ];
    writeFileSync(join(folder, 'extensions'), extensions.join('\n'));
    const csr = run(folder, `${request} -subj /O=example/CN=127.0.0.1 -keyout ${name}.key`);
    const signer = '-CA ca.pem -CAkey ca.key -CAcreateserial';
    run(folder, `openssl x509 -req ${signer} -days 1000 -extfile extensions -out ${name}.pem`, csr);
    return filesIn(folder, name);
  };
}

/** Like `openssl`. These certificates have the subject of their CA, and therefore no authority key ID. */
export function cfssl(folder: string): (name: string) => TlsFiles {
  const subject = { CN: 'kubernetes', key: { algo: 'rsa', size: 2048 }, names: [{ O: 'example' }] };
  const generate = (name: string, flags: string, request: object): TlsFiles => {
    const output = run(folder, `cfssl gencert ${flags} -`, JSON.stringify(request));
    const { cert, key } = JSON.parse(output) as { cert: string; key: string };
    const files = filesIn(folder, name);
    writeFileSync(files.certFile, cert);
    writeFileSync(files.keyFile, key);
    return files;
  };
  generate('ca', '-initca', subject);
  const usages = ['signing', 'key encipherment', 'server auth', 'client auth'];
  const signing = { default: { usages, expiry: '8760h' } };
  writeFileSync(join(folder, 'config.json'), JSON.stringify({ signing }));
  const flags = '-ca=ca.pem -ca-key=ca.key -config=config.json';
  return (name) => generate(name, flags, { ...subject, hosts: ['127.0.0.1'] });
}
