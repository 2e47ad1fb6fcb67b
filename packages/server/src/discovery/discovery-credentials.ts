/**
 * Builds the TLS credentials for the discovery service: whether TLS is used, with which client certificate and which CA
 * (etcd v3.7.1 client/v3/config.go).
 */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import { credentials, type ChannelCredentials, type ChannelOptions } from '@grpc/grpc-js';
import { MemberError, errorOf } from '@kv/member';
import { systemAuthorities } from '@kv/rpc';
import { trustEach } from '../tls/certificate-blocks.js';
import { systemText } from '../logging/sink.js';
import type { DiscoveryEndpoint } from './discovery-endpoint.js';

export interface DiscoveryTls {
  /** If true, connections use no TLS unless one of the other TLS settings is given. */
  readonly insecureTransport: boolean;
  readonly insecureSkipTlsVerify: boolean;
  /** The paths of the client certificate, its key and the CA bundle. Each is empty if it is not configured. */
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile: string;
  /** The name for which the service's certificate must be valid. If empty, the host of the endpoint is used. */
  readonly serverName: string;
}

/** The grpc-js credentials and channel options for one endpoint. */
export interface DiscoveryAccess {
  readonly credentials: ChannelCredentials;
  readonly options: ChannelOptions;
}

/**
 * The placeholder that is sent as the TLS server name (SNI) when the endpoint is an IP address. grpc-js would send the
 * address, which RFC 6066 §3 forbids and Node 26 refuses. The certificate is still verified against the address.
 */
const NAME_OF_ADDRESS = 'address.invalid';

/**
 * Returns a function that gives the credentials for each endpoint. Throws `discovery_denied` if the TLS files are
 * unusable.
 */
export function discoveryAccess(
  settings: DiscoveryTls,
): (endpoint: DiscoveryEndpoint) => DiscoveryAccess {
  const files = readFiles(settings);
  const otherwise = wantsTls(settings) ? 'tls' : 'plain';
  return ({ security, serverName: endpointName }) => {
    if ((security === 'either' ? otherwise : security) === 'plain') {
      return { credentials: credentials.createInsecure(), options: {} };
    }
    const serverName = settings.serverName === '' ? endpointName : settings.serverName;
    const sent = isIP(serverName) === 0 ? serverName : NAME_OF_ADDRESS;
    return {
      credentials: tlsOf(files, settings, serverName),
      options: { 'grpc.ssl_target_name_override': sent, 'grpc.default_authority': serverName },
    };
  };
}

/**
 * Returns whether the settings ask for TLS. `insecureTransport` is on by default, so any explicit TLS setting overrides
 * it.
 */
const wantsTls = (settings: DiscoveryTls): boolean => {
  const { certFile, keyFile, caFile, serverName } = settings;
  const isNamed = [certFile, keyFile, caFile, serverName].some((text) => text !== '');
  return !settings.insecureTransport || settings.insecureSkipTlsVerify || isNamed;
};

interface TlsFiles {
  readonly ca: Buffer | undefined;
  readonly key: Buffer | undefined;
  readonly cert: Buffer | undefined;
}

function readFiles({ certFile, keyFile, caFile }: DiscoveryTls): TlsFiles {
  if ((certFile === '') !== (keyFile === '')) {
    const given = `[key: ${keyFile}, cert: ${certFile}]`;
    throw denied(`KeyFile and CertFile must both be present${given}`);
  }
  return { ca: read(caFile), key: read(keyFile), cert: read(certFile) };
}

function tlsOf(
  { ca, key, cert }: TlsFiles,
  { certFile, keyFile, caFile, insecureSkipTlsVerify }: DiscoveryTls,
  serverName: string,
): ChannelCredentials {
  try {
    const authorities = ca === undefined ? systemAuthorities().join('\n') : trustEach(ca);
    return credentials.createSsl(Buffer.from(authorities), key ?? null, cert ?? null, {
      rejectUnauthorized: !insecureSkipTlsVerify,
      checkServerIdentity: (_, certificate) => checkServerIdentity(serverName, certificate),
    });
  } catch (error) {
    const files = [caFile, keyFile, certFile].filter((path) => path !== '').join(', ');
    throw denied(`${files}: ${errorOf(error).message}`, error);
  }
}

function read(path: string): Buffer | undefined {
  if (path === '') return undefined;
  try {
    return readFileSync(path);
  } catch (error) {
    throw denied(systemText('open', path, error), error);
  }
}

export function denied(reason: string, cause?: unknown): MemberError {
  const text = `failed to join discovery cluster (${reason})`;
  return new MemberError('discovery_denied', text, cause === undefined ? {} : { cause });
}
