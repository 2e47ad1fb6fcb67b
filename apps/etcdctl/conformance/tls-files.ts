/** Files for the TLS options that do not fit together. */
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Made for these tests alone; guards nothing. */
export const CERTIFICATE = `-----BEGIN CERTIFICATE-----
MIIBjzCCATWgAwIBAgIUAPeBVFD4xorEHvCro9x23J3ZbbMwCgYIKoZIzj0EAwIw
HDEaMBgGA1UEAwwRa3ZjdGwgY29uZm9ybWFuY2UwIBcNMjYxMTIxMTYxMDM2WhgP
MjEyNjEwMjgxNjEwMzZaMBwxGjAYBgNVBAMMEWt2Y3RsIGNvbmZvcm1hbmNlMFkw
EwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEilTT5LxNOFbIzcEYcd6tjp2cBykMQV60
xnZ3BweMd5xOcoiYSvimlML6IJrtFgqK8/BqLdih6sghHRi/JqRBM6NTMFEwHQYD
VR0OBBYEFFoinRpqKpS12JQIuYQMeO6VbxFDMB8GA1UdIwQYMBaAFFoinRpqKpS1
2JQIuYQMeO6VbxFDMA8GA1UdEwEB/wQFMAMBAf8wCgYIKoZIzj0EAwIDSAAwRQIh
AIaVaS7wWG3OOkyOmySBaiiAux/aCd0UUATxnfyNabpxAiBpNobaVe0r0eMWIUzy
aXWp0/oW7mQInbfY5DlneIwTGA==
-----END CERTIFICATE-----
`;
export const KEY_OF_CERTIFICATE = `-----BEGIN PRIVATE KEY-----
MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgOC7A8QPk5TmqptrJ
oQi0HrpJlTHaHSTOEye4nUznkOmhRANCAASKVNPkvE04VsjNwRhx3q2OnZwHKQxB
XrTGdncHB4x3nE5yiJhK+KaUwvogmu0WCorz8Got2KHqyCEdGL8mpEEz
-----END PRIVATE KEY-----
`;

/** Where `{dir}` stands for in the invocations. */
export function writeTlsFiles(folder: string): void {
  const pem = { type: 'pkcs8', format: 'pem' } as const;
  const files = {
    'good.crt': CERTIFICATE,
    'good.key': KEY_OF_CERTIFICATE,
    'other.key': generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export(pem),
    'rsa.key': generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export(pem),
    'text.pem': 'no PEM at all\n',
    'bad.crt': '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n',
    'bad.key': '-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n',
    'request.csr': '-----BEGIN REQUEST-----\nAAAA\n-----END REQUEST-----\n'.repeat(2),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}
