/**
 * The current TLS files of one listener or client. etcd reads the files for every handshake. This class only calls `stat` on them each
 * time. The key pair, the CAs and the revocation list are reloaded separately, so that an unusable file holds back no other.
 */
import type { SecureContextOptions } from 'node:tls';
import type { Logger } from '@kv/base';
import type { RevocationList, TrustedAuthorities } from '@kv/rpc/tls';
import { ReloadedFiles } from './reloaded-files.js';
import { loadKeyPair, loadRevocations, loadTrust, type Trust } from './tls-files.js';
import type { TlsSettings } from './tls-settings.js';

/** The loaded TLS configuration that handshakes use. */
export interface LoadedTls {
  readonly context: SecureContextOptions;
  /** The CAs of the trusted CA file, if there is one. */
  readonly authorities?: TrustedAuthorities;
}

export class TlsMaterial {
  /** The value is empty only if no revocation list is configured. */
  readonly revocations: ReloadedFiles<readonly RevocationList[]>;
  readonly #keyPair: ReloadedFiles<SecureContextOptions>;
  readonly #trust: ReloadedFiles<Trust | undefined>;
  #loaded: LoadedTls;

  /** Throws a `TlsError` if the files are unusable. */
  constructor(settings: TlsSettings, logger: Logger) {
    const { certFile, keyFile, trustedCaFile, crlFile } = settings;
    this.#keyPair = new ReloadedFiles(
      { 'cert-file': certFile, 'key-file': keyFile },
      () => loadKeyPair(settings),
      logger,
    );
    this.#trust = new ReloadedFiles(
      { 'trusted-ca-file': trustedCaFile },
      () => loadTrust(trustedCaFile),
      logger,
    );
    this.revocations = new ReloadedFiles(
      { 'crl-file': crlFile },
      () => loadRevocations(crlFile),
      logger,
    );
    this.#loaded = this.#combined();
  }

  get loaded(): LoadedTls {
    return this.#loaded;
  }

  /** Whether a file is unusable, so that its previous contents are in use. */
  get isStale(): boolean {
    return this.#keyPair.isStale || this.#trust.isStale || this.revocations.isStale;
  }

  /** Reloads the files that have changed, and returns whether {@link loaded} is new. */
  refresh(): boolean {
    this.revocations.refresh();
    const isNew = [this.#keyPair.refresh(), this.#trust.refresh()].includes(true);
    if (isNew) this.#loaded = this.#combined();
    return isNew;
  }

  #combined(): LoadedTls {
    const [context, trust] = [this.#keyPair.value, this.#trust.value];
    if (trust === undefined) return { context };
    return { context: { ...context, ca: trust.ca }, authorities: trust.authorities };
  }
}
