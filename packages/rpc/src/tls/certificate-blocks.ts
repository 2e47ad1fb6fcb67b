/** Parses the certificates of a PEM file, for callers that report the damaged ones. */
import { X509Certificate } from 'node:crypto';
import { isCertificateBlock, pemOf, scanPem } from './pem.js';

export interface CertificateBlock {
  /** The position of the certificate among those in the file, starting at 1. */
  readonly number: number;
  readonly line: number;
  /** Whether the block is valid PEM. Go skips a block that is not. */
  readonly isPem: boolean;
  /** The parsed certificate, or undefined if it is damaged. */
  readonly certificate: X509Certificate | undefined;
}

function parse(type: string, bytes: Uint8Array): X509Certificate | undefined {
  try {
    return new X509Certificate(pemOf(type, bytes));
  } catch {
    return undefined;
  }
}

/** Returns every block of a PEM file that is labelled as a certificate. */
export function certificateBlocks(pem: string | Uint8Array): readonly CertificateBlock[] {
  return scanPem(pem)
    .filter(isCertificateBlock)
    .map(({ type, line, bytes }, at) => ({
      number: at + 1,
      line,
      isPem: bytes !== undefined,
      certificate: bytes && parse(type, bytes),
    }));
}
