/**
 * Builds the TLS credentials for the discovery service: whether TLS is used, with which client certificate and which CA
 * (etcd v3.7.1 client/v3/config.go).
 */
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';
import { errorOf } from '@kv/base';
import { MemberError } from '@kv/member';
import type { Endpoint, TlsOptions } from '@kv/rpc/client';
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

/** Where and how one endpoint is dialled. */
export interface DiscoveryAccess {
  readonly endpoint: Endpoint;
  readonly tls: TlsOptions;
}

/** The port that gRPC assumes if an endpoint has none. */
const PORT_DEFAULT = 443;

/**
 * Returns a function that gives the credentials for each endpoint. Throws `discovery_denied` if the TLS files are
 * unusable.
 */
export function discoveryAccess(
  settings: DiscoveryTls,
): (endpoint: DiscoveryEndpoint) => DiscoveryAccess {
  const files = readFiles(settings);
  const otherwise = wantsTls(settings) ? 'tls' : 'plain';
  return ({ text, target, security, serverName: endpointName }) => {
    const secure = (security === 'either' ? otherwise : security) === 'tls';
    const serverName = settings.serverName === '' ? endpointName : settings.serverName;
    const port = Number(/:(\d+)$/.exec(target)?.[1] ?? PORT_DEFAULT);
    const place: Pick<Endpoint, 'address' | 'authority'> = target.startsWith('unix:')
      ? { address: { kind: 'unix', path: target.slice('unix:'.length) }, authority: 'localhost' }
      : { address: { kind: 'tcp', host: endpointName, port }, authority: target };
    return {
      endpoint: { text, secure, ...place },
      tls: secure ? tlsOf(files, settings, serverName) : {},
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
): TlsOptions {
  const material = { ...(ca && { ca }), ...(key && { key }), ...(cert && { cert }) };
  try {
    if (key?.length === 0 || cert?.length === 0) throw new Error('the file is empty');
    // Unusable files are reported now, and not as a failed connection that would be tried again.
    createSecureContext(material);
    return { ...material, serverName, insecureSkipVerify: insecureSkipTlsVerify };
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
