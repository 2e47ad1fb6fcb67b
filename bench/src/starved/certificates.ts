/** Makes a CA and a certificate with RSA keys of 2,048 bits, as kubeadm does. With `--auto-tls`, etcd would use a slower key than ours. */
import { join } from 'node:path';
import { runCommand } from '../command.js';

/** Writes the files into `dir`, and returns the flags with which a member uses them for clients and peers. */
export async function makeCertificates(dir: string): Promise<string[]> {
  const make = (name: string, ...more: readonly string[]): Promise<string> => {
    const request = `req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=${name} -keyout ${name}.key -out ${name}.crt`;
    return runCommand('openssl', [...request.split(' '), ...more], { timeoutMs: 60_000, cwd: dir });
  };
  await make('ca');
  const extensions = [
    'basicConstraints=CA:FALSE',
    'subjectAltName=IP:127.0.0.1',
    'extendedKeyUsage=serverAuth,clientAuth',
  ].flatMap((extension) => ['-addext', extension]);
  await make('member', '-CA', 'ca.crt', '-CAkey', 'ca.key', ...extensions);
  return [
    '--auto-tls=false',
    `--cert-file=${join(dir, 'member.crt')}`,
    `--key-file=${join(dir, 'member.key')}`,
    '--peer-auto-tls=false',
    `--peer-cert-file=${join(dir, 'member.crt')}`,
    `--peer-key-file=${join(dir, 'member.key')}`,
    `--peer-trusted-ca-file=${join(dir, 'ca.crt')}`,
    '--peer-client-cert-auth',
  ];
}
