/**
 * The TLS options for outgoing connections to peers: the client certificate that this member presents, and how the
 * peer's certificate is verified. A peer sends Raft messages over the connections that we dial, so the allowed names and
 * the revocation list apply here as they do on the listener.
 */
import { checkServerIdentity, createSecureContext } from 'node:tls';
import type { ConnectionOptions } from 'node:tls';
import { systemClock, type Logger } from '@kv/base';
import { systemAuthorities } from '@kv/rpc';
import {
  TrustedAuthorities,
  hasHostName,
  nativeCertificate,
  type VerifiedOptions,
} from '@kv/rpc/tls';
import { NAME_NOT_ALLOWED, namesAllowed } from './client-identity.js';
import { RevocationGuard } from './revocation-guard.js';
import { TlsMaterial } from './tls-material.js';
import type { TlsSettings } from './tls-settings.js';

export interface ConnectingTlsOptions {
  /**
   * The client certificate to present, and the trusted CAs. If CAs are configured, they replace those of the system.
   */
  readonly settings: TlsSettings;
  /**
   * Whether to verify the peer's certificate. It is false when members use self-signed certificates, which no CA has
   * issued.
   */
  readonly verify: boolean;
  readonly logger: Logger;
}

export class ConnectingTls {
  readonly #material: TlsMaterial;
  readonly #options: ConnectingTlsOptions;
  readonly #revocations: RevocationGuard;
  #current: ConnectionOptions;
  #serverName: string | undefined;

  /** Throws a `TlsError` if the certificate, key or CA files are unusable. */
  constructor(options: ConnectingTlsOptions) {
    this.#options = options;
    const { settings, logger } = options;
    this.#material = new TlsMaterial(settings, logger);
    const lists = this.#material.revocations;
    this.#revocations = new RevocationGuard({ lists, usage: 'server', clock: systemClock, logger });
    this.#current = this.#connectionOptions();
  }

  /** The options for the next connection. Files that have changed on disk are reloaded first. */
  get current(): ConnectionOptions {
    if (this.#material.refresh()) this.#current = this.#connectionOptions();
    return this.#current;
  }

  /**
   * Requires the certificates of peers to be valid for this name from now on, regardless of the address that is
   * dialled.
   */
  expectServerName(serverName: string): void {
    this.#serverName = serverName;
    this.#current = this.#connectionOptions();
  }

  #connectionOptions(): VerifiedOptions {
    const { settings, verify } = this.#options;
    const { context, authorities } = this.#material.loaded;
    return {
      // Without a prepared context, Node would parse the key and all certificates again for each connection.
      secureContext: createSecureContext({
        ...(verify && authorities === undefined ? { ca: systemAuthorities() } : {}),
        ...context,
        allowPartialTrustChain: true,
      }),
      ...(this.#serverName === undefined ? {} : { servername: this.#serverName }),
      ...(verify && { authorities: authorities ?? TrustedAuthorities.system() }),
      rejectUnauthorized: verify,
      checkServerIdentity: (host, certificate) => {
        // Our agents have checked the host already, but a caller may pass these options to `tls.connect`.
        const problem = checkServerIdentity(host, certificate);
        if (problem !== undefined && !hasHostName(certificate.raw, host)) return problem;
        const isAllowed = namesAllowed(nativeCertificate(certificate.raw), settings);
        return isAllowed ? undefined : new Error(NAME_NOT_ALLOWED);
      },
      admit: (socket) => {
        const refusal = this.#revocations.admit(socket);
        return refusal === undefined ? undefined : new Error(refusal);
      },
    };
  }
}
