/** Finds mistakes in certificates and keys without connecting. */
import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls'; // In a browser, import '@kv/client/browser'.
import type { TlsOptions } from './port.js';

const CERTIFICATE =
  /-----BEGIN (?:X509 |TRUSTED )?CERTIFICATE-----[^-]*-----END (?:X509 |TRUSTED )?CERTIFICATE-----/g;

/** Describes what is wrong with a client's option `tls`, or returns undefined if it is valid. */
export function problemOf({ ca, cert, key }: TlsOptions): string | undefined {
  if (cert === undefined && key !== undefined) return '`tls.key` without `tls.cert`';
  if (key === undefined && cert !== undefined) return '`tls.cert` without `tls.key`';
  const problem = problemOfPem('tls.ca', ca) ?? problemOfPem('tls.cert', cert);
  if (problem !== undefined || cert === undefined || key === undefined) return problem;
  try {
    createSecureContext({ cert: Buffer.from(cert), key: Buffer.from(key) });
    return undefined;
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    return /mismatch/i.test(why)
      ? '`tls.key` belongs to another certificate than `tls.cert`'
      : `\`tls.key\` is no private key that can be used: ${why}`;
  }
}

/** OpenSSL silently skips what it cannot parse, and the server would then just appear to be untrusted. */
function problemOfPem(name: string, pem: Uint8Array | string | undefined): string | undefined {
  if (pem === undefined) return undefined;
  const blocks = Buffer.from(pem).toString('latin1').match(CERTIFICATE) ?? [];
  if (blocks.length === 0)
    return `\`${name}\` has no certificate in PEM: give the text of the file, not its path`;
  const at = blocks.findIndex((block) => !isCertificate(block));
  return at === -1
    ? undefined
    : `certificate ${at + 1} of ${blocks.length} in \`${name}\` is damaged`;
}

function isCertificate(pem: string): boolean {
  try {
    new X509Certificate(pem).toString();
    return true;
  } catch {
    return false;
  }
}
