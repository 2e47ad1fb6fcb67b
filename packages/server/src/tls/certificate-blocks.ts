/** Handles PEM files with several certificates: finds the damaged ones, and marks each one as trusted for OpenSSL. */
import { X509Certificate } from 'node:crypto';
import { pemOf } from '@kv/rpc';

interface Block {
  /** The position of the certificate among those in the file, starting at 1. */
  readonly number: number;
  readonly line: number;
  /** The parsed certificate, or undefined if the block has no END line or cannot be parsed. */
  readonly certificate: X509Certificate | undefined;
}

function certificateIn(text: string): X509Certificate | undefined {
  const [, label = ''] = /^-----BEGIN ([A-Z0-9 ]+)-----/.exec(text) ?? [];
  const end = `-----END ${label}-----`;
  const at = text.indexOf(end);
  if (at < 0) return undefined;
  try {
    return new X509Certificate(text.slice(0, at + end.length));
  } catch {
    return undefined;
  }
}

/** Returns every block of a PEM file that is labelled as a certificate. */
export function certificateBlocks(pem: Uint8Array): readonly Block[] {
  const text = Buffer.from(pem).toString('latin1');
  const begins = [...text.matchAll(/-----BEGIN [A-Z0-9 ]+-----/g)];
  return begins
    .map(({ index }, at) => ({ index, text: text.slice(index, begins[at + 1]?.index) }))
    .filter((block) => /^-----BEGIN ([A-Z0-9]+ )?CERTIFICATE-----/.test(block.text))
    .map((block, at) => ({
      number: at + 1,
      line: text.slice(0, block.index).split('\n').length,
      certificate: certificateIn(block.text),
    }));
}

/**
 * OpenSSL's trust settings (X509_CERT_AUX) with a single purpose, anyExtendedKeyUsage (2.5.29.37.0). Appended to a
 * certificate, they make it a trust anchor.
 */
const TRUSTED_FOR_ALL = Buffer.from('300830060604551d2500', 'hex');

/**
 * Rewrites the certificates of a PEM file so that each one is a trust anchor, as in Go. That includes an intermediate
 * CA whose issuer is not in the file. OpenSSL needs either a verification flag or explicit trust settings for this, and
 * `tls.createServer` does not pass the flag on.
 */
export function trustEach(pem: Uint8Array): string {
  return certificateBlocks(pem)
    .flatMap(({ certificate }) => certificate ?? [])
    .map(({ raw }) => pemOf('TRUSTED CERTIFICATE', Buffer.concat([raw, TRUSTED_FOR_ALL])))
    .join('');
}
