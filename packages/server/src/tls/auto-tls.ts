/** Provides the self-signed certificate of `--auto-tls`. It is created once and kept in the data directory. */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { systemClock, type Logger } from '@kv/base';
import { makeDirectories, writeDurablyNow } from '@kv/base/files';
import { systemText } from '../logging/sink.js';
import { TlsError } from './tls-error.js';
import type { AutoTls } from './tls-settings.js';

const YEAR_MS = 365 * 24 * 3_600_000;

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
 * Rejects with a {@link TlsError} if they cannot be written.
 */
export async function autoCertificate(
  auto: AutoTls,
  logger: Logger,
): Promise<{ readonly certFile: string; readonly keyFile: string }> {
  const { directory, validityYears } = auto;
  const certFile = resolve(join(directory, 'cert.pem'));
  const keyFile = resolve(join(directory, 'key.pem'));
  if (isUsable(certFile, keyFile)) return { certFile, keyFile };
  const { selfSignedCertificate } = await import('./self-signed.js');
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
