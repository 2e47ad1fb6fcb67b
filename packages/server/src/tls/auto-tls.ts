/**
 * Generates the self-signed certificate of `--auto-tls`. It is created once and kept in the data directory.
 *
 * The certificate is like etcd's (client/pkg/transport/listener.go SelfCert), except that its key uses the curve P-256
 * instead of P-521. Every new connection waits for a signature by this key, and OpenSSL takes 50 times as long on
 * P-521.
 */
import { X509Certificate, createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { systemClock, type Logger } from '@kv/base';
import { makeDirectories, writeDurablyNow } from '@kv/base/files';
import { issueCertificate } from '@kv/rpc';
import { systemText } from '../logging/sink.js';
import { TlsError } from './tls-error.js';
import type { AutoTls } from './tls-settings.js';

const YEAR_MS = 365 * 24 * 3_600_000;
/** The key usages digitalSignature, keyEncipherment and cRLSign, as a DER bit string with one unused bit. */
const KEY_USAGE = Uint8Array.of(1, 0b1010_0010);
const NAME = { organization: 'etcd' };

/** Generates a self-signed certificate for these hosts, and its private key, both in PEM format. */
export function selfSignedCertificate(
  { hosts, alsoClient }: Pick<AutoTls, 'hosts' | 'alsoClient'>,
  fromMs: number,
  untilMs: number,
): { readonly cert: string; readonly key: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = issueCertificate({
    subject: NAME,
    publicKey,
    issuer: NAME,
    issuerKey: privateKey,
    fromMs,
    untilMs,
    hosts,
    isAuthority: true,
    keyUsage: KEY_USAGE,
    purposes: alsoClient ? ['server', 'client'] : ['server'],
  });
  return { cert, key: privateKey.export({ type: 'sec1', format: 'pem' }) };
}

/**
 * Returns whether both files can be read and the key matches the certificate. A power loss can leave either file empty.
 */
function isUsable(certFile: string, keyFile: string): boolean {
  try {
    const key = createPrivateKey(readFileSync(keyFile));
    return new X509Certificate(readFileSync(certFile)).checkPrivateKey(key);
  } catch {
    return false;
  }
}

/** Renames an unusable file instead of overwriting it, because the operator may have put it there. */
function setAside(path: string, logger: Logger): void {
  if (!existsSync(path)) return;
  const kept = `${path}.broken`;
  renameSync(path, kept);
  logger.log('warn', 'renamed an unusable file of the self-signed certificate', { path, kept });
}

/**
 * Returns the paths of the self-signed certificate and its key, and generates both if either is missing or damaged.
 * Throws a {@link TlsError} if they cannot be written.
 */
export function autoCertificate(
  auto: AutoTls,
  logger: Logger,
): { readonly certFile: string; readonly keyFile: string } {
  const { directory, validityYears } = auto;
  const certFile = resolve(join(directory, 'cert.pem'));
  const keyFile = resolve(join(directory, 'key.pem'));
  if (isUsable(certFile, keyFile)) return { certFile, keyFile };
  const nowMs = systemClock.wallMs();
  const untilMs = nowMs + validityYears * YEAR_MS;
  logger.log('warn', 'automatically generate certificates', {
    'certificate-validity-bound-not-after': new Date(untilMs).toISOString(),
    note: 'a self-signed certificate encrypts connections but does not authenticate the server',
  });
  const { cert, key } = selfSignedCertificate(auto, nowMs, untilMs);
  try {
    makeDirectories(directory);
    for (const path of [keyFile, certFile]) setAside(path, logger);
    writeDurablyNow(keyFile, key);
    writeDurablyNow(certFile, cert, 0o644);
  } catch (error) {
    const text = systemText('open', directory, error);
    const hint = 'the certificate of --auto-tls and --peer-auto-tls is kept in the data directory';
    throw new TlsError('unwritable', text, hint, { cause: error });
  }
  logger.log('info', 'created cert file', { path: certFile });
  logger.log('info', 'created key file', { path: keyFile });
  return { certFile, keyFile };
}
