/** Makes a CA and a certificate with RSA keys of 2,048 bits, as kubeadm does. With `--auto-tls`, etcd would use a slower key than ours. */
import { makeAuthority } from '../certificates.js';

/** Writes the files into `dir`, and returns the flags with which a member uses them for clients and peers. */
export async function makeCertificates(dir: string): Promise<string[]> {
  const issue = await makeAuthority(dir, 'RSA');
  const { authorityFile, certFile, keyFile } = await issue('member');
  return [
    '--auto-tls=false',
    `--cert-file=${certFile}`,
    `--key-file=${keyFile}`,
    '--peer-auto-tls=false',
    `--peer-cert-file=${certFile}`,
    `--peer-key-file=${keyFile}`,
    `--peer-trusted-ca-file=${authorityFile}`,
    '--peer-client-cert-auth',
  ];
}
