/** Finds the certificates and CAs that the settings of a daemon name, and exports their periods of validity and their failed reloads. */
import { readFileSync, statSync } from 'node:fs';
import { isSecure, type Logger, type Metrics } from '@kv/base';
import type { DaemonConfig } from '../config/daemon-config.js';
import { sampledFamily } from '../http/exposition.js';
import type { PrometheusMetrics } from '../http/prometheus.js';
import type { CertificateExpiry, CertificateSource } from '../tls/certificate-expiry.js';
import { TlsMaterial } from '../tls/tls-material.js';
import type { TlsSettings } from '../tls/tls-settings.js';

interface Reporting {
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/**
 * These are loaded as a listener loads them, because the old certificate stays in use after a renewal with, say, the wrong key. A failed
 * reload is reported from here, because a listener may run on another thread, and notices a new certificate only at its next handshake.
 */
function loadedSources(
  { logger, metrics }: Reporting,
  settings: TlsSettings,
  certName: string,
  caName = '',
): CertificateSource[] {
  if (settings.certFile === '') return [];
  let material: TlsMaterial | undefined;
  const current = (): TlsMaterial | undefined => {
    try {
      (material ??= new TlsMaterial(settings, logger)).refresh();
    } catch {
      // The files are being replaced, or the member does not use them.
    }
    return material;
  };
  metrics.taskOf?.('tls-reload', () => (current()?.isStale === true ? 'failing' : undefined));
  const reader = (part: 'cert' | 'ca') => (): string =>
    current()?.loaded.context[part]?.toString() ?? '';
  return [
    { name: certName, isTrusted: false, read: reader('cert') },
    ...(caName === '' ? [] : [{ name: caName, isTrusted: true, read: reader('ca') }]),
  ];
}

function fileSource(name: string, isTrusted: boolean, path = ''): CertificateSource[] {
  const read = (): string => {
    try {
      // A pipe can be read only once, by its real user.
      return statSync(path).isFile() ? readFileSync(path, 'utf8') : '';
    } catch {
      // The connection that needs the file reports that it is missing.
      return '';
    }
  };
  return path === '' ? [] : [{ name, isTrusted, read }];
}

/** `tls` has the settings of the listeners, including the files of self-signed certificates. */
export function certificateSources(
  daemon: DaemonConfig,
  tls: Readonly<Record<'client' | 'peer', TlsSettings>>,
  env: NodeJS.ProcessEnv,
  reporting: Reporting,
): readonly CertificateSource[] {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, follow, backup } = daemon;
  const hasClientTls = [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].some(
    isSecure,
  );
  const join = daemon.join ?? daemon.repairLogin;
  // The flags of --join default to the files of the client listeners.
  const unlessListed = (path = ''): string =>
    hasClientTls && [tls.client.certFile, tls.client.trustedCaFile].includes(path) ? '' : path;
  return [
    ...(hasClientTls
      ? loadedSources(
          reporting,
          tls.client,
          daemon.clientAutoTls ? '--auto-tls' : '--cert-file',
          '--trusted-ca-file',
        )
      : []),
    ...loadedSources(
      reporting,
      tls.peer,
      daemon.peerAutoTls ? '--peer-auto-tls' : '--peer-cert-file',
      '--peer-trusted-ca-file',
    ),
    ...loadedSources(
      reporting,
      { ...tls.peer, ...daemon.peerClientFiles },
      '--peer-client-cert-file',
    ),
    ...fileSource('--join-cert', false, unlessListed(join?.certFile)),
    ...fileSource('--join-cacert', true, unlessListed(join?.caFile)),
    ...fileSource('--follow-cert', false, follow?.source.certFile),
    ...fileSource('--follow-cacert', true, follow?.source.caFile),
    ...fileSource(
      'AWS_CA_BUNDLE',
      true,
      backup?.address.startsWith('s3:') === true ? env['AWS_CA_BUNDLE'] : '',
    ),
  ];
}

export function certificateMetrics(metrics: PrometheusMetrics, expiry: CertificateExpiry): void {
  for (const [name, event, field] of [
    ['kv_certificate_not_after_timestamp_seconds', 'expires', 'notAfterMs'],
    ['kv_certificate_not_before_timestamp_seconds', 'became valid', 'notBeforeMs'],
  ] as const) {
    const help = `Unix time at which a certificate or CA that the member uses ${event}. The source is the flag that names its file.`;
    metrics.register(
      sampledFamily(name, help, ['source', 'subject', 'serial'], () =>
        expiry
          .list()
          .map((each) => [each[field] / 1000, each.source, each.subject, each.serial] as const),
      ),
    );
  }
}
