/** Where and how an endpoint is dialled, for the requests that do not go through the gRPC client. */
import { isIP } from 'node:net';
import { parseEndpoint, type TlsOptions } from '@kv/client/raw';
import type { VerifiedOptions } from '@kv/rpc/tls';
import { CONNECTION_REFUSED, type Failed } from '../judge/facts.js';
import { failed } from './responses.js';

export interface Target {
  readonly where: { readonly path: string } | { readonly host: string; readonly port: number };
  readonly isTls: boolean;
  /** The name that the server's certificate must have. */
  readonly name: string;
  readonly material: TlsOptions;
}

/** Throws `KvError` if the text is not an endpoint. */
export function targetOf(url: string, isTls: boolean, material: TlsOptions): Target {
  // As in every other command, `:2379` means this machine.
  const { address } = parseEndpoint(url.replace(/^(https?:\/\/)?(?=:\d)/i, '$1localhost'), isTls);
  const where =
    address.kind === 'tcp' ? { host: address.host, port: address.port } : { path: address.path };
  const name = material.serverName ?? (address.kind === 'tcp' ? address.host : 'localhost');
  return { where, isTls, name, material };
}

/** Returns the target for a URL of `--http-urls`, whose own scheme counts if it has one. */
export function httpTargetOf(url: string, isTls: boolean, material: TlsOptions): Target {
  return targetOf(url, /^https?:/i.test(url) ? /^https/i.test(url) : isTls, material);
}

/** Returns options that verify the server as the gRPC client does. */
export function tlsOptionsOf({ name, material }: Target): VerifiedOptions {
  const { ca, cert, key, insecureSkipVerify } = material;
  return {
    rejectUnauthorized: insecureSkipVerify !== true,
    // A name in SNI must not be an address (RFC 6066, section 3).
    ...(isIP(name) === 0 && { servername: name }),
    verifiedName: name,
    ...(ca !== undefined && { ca: Buffer.from(ca) }),
    ...(cert !== undefined && { cert: Buffer.from(cert) }),
    ...(key !== undefined && { key: Buffer.from(key) }),
  };
}

export const NO_RESPONSE = 'no response in time';

/** Describes an error of a socket or of an HTTP request. */
export function socketFailure(error: unknown): Failed {
  const { code = '', message } = error as NodeJS.ErrnoException;
  const text = `${code} ${message}`;
  if (code === 'ABORT_ERR') return failed('unreachable', NO_RESPONSE);
  if (code === 'ECONNREFUSED') return failed('unreachable', CONNECTION_REFUSED);
  if (/^(ENOTFOUND|EAI_|ENOENT|ETIMEDOUT|E(HOST|NET)UNREACH)/.test(code)) {
    return failed('unreachable', message === '' ? code : message);
  }
  const alert = /alert (certificate \w+|bad certificate|unknown ca|unsupported certificate)/.exec(
    text,
  );
  if (alert !== null) return failed('clientCertificate', `TLS alert: ${alert[1] ?? ''}`);
  // OpenSSL's messages contain paths of its source files.
  return failed(
    'other',
    /:error:/.test(message) || message === '' ? `TLS failed (${code})` : message,
  );
}
