/**
 * Announces when the certificates and CAs of a member expire, in its metrics and its log. Open connections outlive a certificate, so
 * nothing else would show the problem before a restart.
 */
import type { X509Certificate } from 'node:crypto';
import { PeriodicTask, type Clock, type Logger } from '@kv/base';
import { certificateBlocks } from '@kv/rpc/tls';

/** The files can be replaced at any time, and the operator who did that should soon learn of a bad one. */
const CHECK_MS = 60_000;
const DAY_MS = 86_400_000;
/** The alert and `kvctl doctor` have the same rule. The fraction spares certificates that are short-lived and renewed automatically. */
const NOTICE_MS: number = 30 * DAY_MS;
const NOTICE_FRACTION = 0.2;
/** A larger file is taken for a collection of public CAs, in which some CA is always about to expire. */
const AUTHORITIES_MAX = 16;

export interface CertificateSource {
  /** The flag or variable that configures it. */
  readonly name: string;
  readonly isTrusted: boolean;
  /** Returns the PEM text that is in use. */
  readonly read: () => string;
}

export interface CertificateInUse {
  readonly source: string;
  readonly subject: string;
  readonly serial: string;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
}

const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);

/** Leaves out the CAs of a file whose expiry does no harm. `own` are the certificates that the member presents. */
function authoritiesInUse(
  all: readonly X509Certificate[],
  own: readonly X509Certificate[],
  nowMs: number,
): readonly X509Certificate[] {
  const hasValid = all.some((each) => endOf(each) > nowMs);
  const isIssuer = (authority: X509Certificate): boolean =>
    own.some((each) => each.issuer === authority.subject && each.verify(authority.publicKey));
  const isRenewed = (old: X509Certificate): boolean =>
    all.some(
      (each) =>
        each.subject === old.subject &&
        endOf(each) > endOf(old) &&
        each.publicKey.equals(old.publicKey),
    );
  // Any valid CA may have signed a client or a peer. An expired one is often left beside its successor.
  const mayServeOthers = (each: X509Certificate): boolean =>
    all.length <= AUTHORITIES_MAX && (endOf(each) > nowMs || !hasValid);
  return all.filter((each) => (mayServeOthers(each) || isIssuer(each)) && !isRenewed(each));
}

export class CertificateExpiry {
  readonly #sources: readonly CertificateSource[];
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #task: PeriodicTask;
  readonly #parsed = new Map<
    CertificateSource,
    { pem: string; certificates: readonly X509Certificate[] }
  >();
  #loggedMs = new Map<string, number>();

  constructor(sources: readonly CertificateSource[], clock: Clock, logger: Logger) {
    this.#sources = sources;
    this.#clock = clock;
    this.#logger = logger;
    this.#task = new PeriodicTask(clock);
  }

  /** Checks now and periodically. Each problem is logged once a day. */
  start(periodMs: number = CHECK_MS): void {
    if (this.#sources.length === 0) return;
    this.#check();
    this.#task.every(periodMs, () => {
      this.#check();
    });
  }

  close(): void {
    this.#task.close();
  }

  list(): readonly CertificateInUse[] {
    const files = this.#sources.map((source) => ({ ...source, all: this.#certificatesOf(source) }));
    const own = files.flatMap(({ isTrusted, all }) => (isTrusted ? [] : all));
    return files.flatMap(({ name, isTrusted, all }) =>
      (isTrusted ? authoritiesInUse(all, own, this.#clock.wallMs()) : all).map((certificate) => {
        // Node has no subject for a certificate that is identified only by its alternative names.
        const subject = certificate.subject as string | undefined;
        return {
          source: name,
          // Simple readers of metrics, such as `kvctl doctor`, cannot parse a label with these characters.
          subject: (subject ?? '').replaceAll('\n', ', ').replace(/["\\{}]/g, ''),
          serial: certificate.serialNumber.toLowerCase(),
          notBeforeMs: Date.parse(certificate.validFrom),
          notAfterMs: endOf(certificate),
        };
      }),
    );
  }

  #certificatesOf(source: CertificateSource): readonly X509Certificate[] {
    const pem = source.read();
    const known = this.#parsed.get(source);
    if (known?.pem === pem) return known.certificates;
    const certificates = certificateBlocks(pem).flatMap(({ certificate }) => certificate ?? []);
    this.#parsed.set(source, { pem, certificates });
    return certificates;
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#loggedMs = new Map([...this.#loggedMs].filter(([, atMs]) => nowMs - atMs < DAY_MS));
    for (const { source, subject, serial, notBeforeMs, notAfterMs } of this.list()) {
      const leftMs = notAfterMs - this.#clock.wallMs();
      const isDue = leftMs < Math.min(NOTICE_MS, NOTICE_FRACTION * (notAfterMs - notBeforeMs));
      const message = leftMs < 0 ? 'a certificate has expired' : 'a certificate expires soon';
      const key = [message, source, subject, serial].join();
      if (!isDue || this.#loggedMs.has(key)) continue;
      this.#loggedMs.set(key, nowMs);
      this.#logger.log('warn', message, {
        source,
        subject,
        'not-after': new Date(notAfterMs).toISOString(),
        hint: 'new connections fail from that time on; "kvctl doctor" says how to renew it',
      });
    }
  }
}
