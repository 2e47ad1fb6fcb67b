/** The TLS settings of the proxy's listener, and of its connections to the members. */
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Logger } from '@kv/base';
import type { TlsOptions } from '@kv/client/raw';
import type { FlagSet } from '@kv/cli';
import { autoCertificate, judgeCiphers } from '@kv/server/listening';
import type { TlsSettings } from '@kv/server/listening';
import { splitHostPort } from '../addresses.js';
import { ProxyError } from '../errors.js';
import { tlsVersion } from './options.js';

/** Returns the TLS settings of the listener, or undefined for plaintext. Rejects with a `ProxyError`. */
export async function listenerTls(
  flags: FlagSet,
  logger: Logger,
): Promise<TlsSettings | undefined> {
  let certFile = flags.string('cert-file');
  let keyFile = flags.string('key-file');
  const trustedCaFile = flags.string('trusted-ca-file');
  if (certFile === '' && keyFile === '' && trustedCaFile === '') {
    if (!flags.bool('auto-tls')) return undefined;
    const made = await autoCertificate(
      {
        directory: join(flags.string('data-dir'), 'fixtures', 'proxy'),
        hosts: [splitHostPort(flags.string('listen-addr'))?.host ?? ''],
        alsoClient: false,
        validityYears: Number(flags.uint('self-signed-cert-validity')),
      },
      logger,
    );
    ({ certFile, keyFile } = made);
  }
  const cipherSuites = flags.strings('listen-cipher-suites');
  const maxVersion = tlsVersion(flags, 'tls-max-version') ?? 'TLSv1.3';
  const { errors, warning } = judgeCiphers(cipherSuites, maxVersion === 'TLSv1.3');
  if (errors[0] !== undefined) throw new ProxyError('tls', errors[0]);
  if (warning !== undefined) logger.log('warn', warning.message, warning.fields);
  const crlFile = flags.string('client-crl-file');
  logger.log('info', 'gRPC proxy server TLS', {
    'tls-info': `cert = ${certFile}, key = ${keyFile}, client-cert=, client-key=, trusted-ca = ${trustedCaFile}, client-cert-auth = false, crl-file = ${crlFile}`,
  });
  return {
    certFile,
    keyFile,
    trustedCaFile,
    crlFile,
    cipherSuites,
    clientCertAuth: false,
    allowedCommonNames: [],
    allowedHostnames: [],
    minVersion: tlsVersion(flags, 'tls-min-version') ?? 'TLSv1.2',
    maxVersion,
  };
}

/**
 * Returns the TLS settings for the members, or undefined if only the endpoints' schemes decide. Throws a `ProxyError`
 * or an error of the file system.
 */
export function upstreamTls(flags: FlagSet, logger: Logger): TlsOptions | undefined {
  const [cert, key, ca] = [flags.string('cert'), flags.string('key'), flags.string('cacert')];
  const insecureSkipVerify = flags.bool('insecure-skip-tls-verify');
  if (cert + key + ca === '' && !insecureSkipVerify) return undefined;
  if ((cert === '') !== (key === '')) {
    const text = `KeyFile and CertFile must both be present[key: ${key}, cert: ${cert}]`;
    throw new ProxyError('tls', text);
  }
  if (cert !== '') refuseName(cert);
  if (insecureSkipVerify) {
    logger.log(
      'warn',
      '--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS certificates. This option should be enabled only for testing purposes.',
    );
  }
  logger.log('info', 'gRPC proxy client TLS', {
    'tls-info': `cert = ${cert}, key = ${key}, client-cert=, client-key=, trusted-ca = ${ca}, client-cert-auth = false, crl-file = `,
  });
  return {
    insecureSkipVerify,
    ...(cert === '' ? {} : { cert: readFileSync(cert), key: readFileSync(key) }),
    ...(ca === '' ? {} : { ca: readFileSync(ca) }),
  };
}

/** If the proxy's certificate had a common name, the members would treat every caller without a token as that user. */
function refuseName(certFile: string): void {
  const { subject } = new X509Certificate(readFileSync(certFile));
  // One line of the subject may have several attributes, joined by a plus sign.
  const name = /(?:^| \+ )CN=(.+)$/m.exec(subject)?.[1];
  if (name === undefined) return;
  throw new ProxyError('tls', `cert has non empty Common Name (${name}): ${certFile}`);
}
