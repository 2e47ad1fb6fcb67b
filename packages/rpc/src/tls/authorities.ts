/** A set of trusted CAs. As in Go, every certificate in it is a trust anchor, whether it is self-signed or not. */
import { Tag, readDer, type DerValue } from './der.js';
import { isCertificateBlock, readPem } from './pem.js';
import { systemAuthorities } from './system-authorities.js';
import { Purpose, hex, parseCertificate, subjectOf, type Certificate } from './x509.js';

/** Returns the certificates of a PEM file in DER, except for those that OpenSSL's trust settings rule out for TLS servers. */
export function certificatesIn(pem: string | Uint8Array): Uint8Array[] {
  const blocks = readPem(pem).filter(isCertificateBlock);
  return blocks.flatMap(({ bytes }) => {
    const [certificate, settings] = readDer(bytes) ?? [];
    if (certificate === undefined || settings === undefined) return [bytes];
    const end = certificate.content.byteOffset - bytes.byteOffset + certificate.content.length;
    return isDistrusted(settings) ? [] : [bytes.subarray(0, end)];
  });
}

/** The settings (X509_CERT_AUX) hold a sequence of trusted purposes, and the rejected ones under the tag [0]. */
function isDistrusted(settings: DerValue): boolean {
  const ours: readonly string[] = [Purpose.server, Purpose.any];
  return (readDer(settings.content) ?? []).some(({ tag, content }) => {
    const isListed = (readDer(content) ?? []).some((id) => ours.includes(hex(id.content)));
    return tag === (isListed ? Tag.explicit0 : Tag.sequence);
  });
}

/** A malformed CA vouches for nothing, and does not disable the others. */
function unlessMalformed<T>(read: (raw: Uint8Array) => T, raw: Uint8Array): T[] {
  try {
    return [read(raw)];
  } catch {
    return [];
  }
}

export class TrustedAuthorities {
  static #system: TrustedAuthorities | undefined;
  /** A machine has hundreds of CAs, so each is parsed only when a chain names it. */
  readonly #bySubject = new Map<string, { raw: Uint8Array[]; parsed?: Certificate[] }>();

  /** Takes the contents of PEM files. */
  constructor(...pems: readonly (string | Uint8Array)[]) {
    for (const raw of pems.flatMap(certificatesIn)) {
      for (const subject of unlessMalformed(subjectOf, raw)) {
        const entry = this.#bySubject.get(subject) ?? { raw: [] };
        entry.raw.push(raw);
        this.#bySubject.set(subject, entry);
      }
    }
  }

  /** Returns the CAs of this machine and of Node. The files are read only once. */
  static system(): TrustedAuthorities {
    return (TrustedAuthorities.#system ??= new TrustedAuthorities(...systemAuthorities()));
  }

  named(subject: string): readonly Certificate[] {
    const entry = this.#bySubject.get(subject);
    if (entry === undefined) return [];
    return (entry.parsed ??= entry.raw.flatMap((raw) => unlessMalformed(parseCertificate, raw)));
  }
}
