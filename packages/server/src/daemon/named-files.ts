/** The part of `--check-config` that reads files. It loads them with the code of a start, but writes nothing and opens no socket. */
import { existsSync } from 'node:fs';
import { resolve, sep } from 'node:path';
import { errorOf, isSecure, silentLogger } from '@kv/base';
import { openTokens } from '../auth/auth-ports.js';
import type { DaemonConfig } from '../config/daemon-config.js';
import { checkAuditAccess } from '../logging/audit-file.js';
import { TlsMaterial } from '../tls/tls-material.js';
import type { TlsSettings } from '../tls/tls-settings.js';
import { checkBackupAddress, checkRecipients } from './backup.js';

/** Returns the TLS settings whose files a start would load. A self-signed certificate may not exist yet. */
function loadedTls(daemon: DaemonConfig): readonly TlsSettings[] {
  const { clientTls, peerTls, peerClientFiles } = daemon;
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenPeerUrls } = daemon;
  const hasPair = ({ certFile, keyFile }: typeof peerClientFiles): boolean =>
    certFile !== '' && keyFile !== '';
  const servesClients = [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].some(
    isSecure,
  );
  const reachesPeers = listenPeerUrls.some(isSecure) || hasPair(peerTls);
  return [
    ...(servesClients && daemon.clientAutoTls === undefined ? [clientTls] : []),
    ...(reachesPeers && daemon.peerAutoTls === undefined ? [peerTls] : []),
    ...(reachesPeers && hasPair(peerClientFiles) ? [{ ...peerTls, ...peerClientFiles }] : []),
  ];
}

/** A follower reads these files for each connection. Those of a join are not checked, because the operator may delete them afterwards. */
async function checkFollowFiles({ follow }: DaemonConfig): Promise<void> {
  if (follow === undefined) return;
  const { readCredentials } = await import('../join/credentials.js');
  await readCredentials(follow.source, '--follow');
}

/** The first start creates the data directory, in which the audit log may lie. */
function checkAuditLog({ auditLog = '' }: DaemonConfig, dataDir: string): void {
  const isInNewFolder =
    resolve(auditLog).startsWith(resolve(dataDir) + sep) && !existsSync(dataDir);
  if (auditLog !== '' && !isInNewFolder) checkAuditAccess(auditLog);
}

/** Returns an error for each setting whose file or address the member would refuse. */
export async function checkNamedFiles(
  daemon: DaemonConfig,
  dataDir: string,
): Promise<readonly Error[]> {
  const { authTokens = { type: 'simple' } } = daemon;
  const checks: readonly (() => unknown)[] = [
    ...loadedTls(daemon).map((settings) => () => new TlsMaterial(settings, silentLogger)),
    () => openTokens(authTokens, silentLogger),
    () => checkRecipients(daemon),
    () => checkBackupAddress(daemon),
    () => checkFollowFiles(daemon),
    () => {
      checkAuditLog(daemon, dataDir);
    },
  ];
  const errors: Error[] = [];
  for (const check of checks) {
    try {
      await check();
    } catch (error) {
      errors.push(errorOf(error));
    }
  }
  return errors;
}
