/**
 * Determines the user who makes a request (etcd v3.7.1 server/auth/store.go). A token takes precedence. Without a
 * token, the user is the common name in a verified client certificate.
 *
 * Most requests come from clients that were identified before, so results are cached: tokens by their exact text in the
 * metadata, and certificates by connection.
 */
import type { AuthState } from '@kv/auth';
import type { MemoryBudget } from '@kv/load';
import type { Peer, UnaryCall } from '@kv/rpc';
import type { Caller } from '../../requests/caller.js';
import { Allowance } from './allowance.js';
import {
  bareToken,
  NOTHING_TO_CANCEL,
  type Cancel,
  type Tokens,
  type ValidToken,
} from './tokens.js';

/** The authenticated caller, or the reason why there is none: no credentials (`userEmpty`) or an invalid token. */
export type Identity = Caller | 'userEmpty' | 'invalidAuthToken';

type Call = Pick<UnaryCall, 'metadata' | 'peer'>;

/**
 * The memory limit of the cache of verified tokens. A token that has been evicted is verified again when it is next
 * used.
 */
const REMEMBERED_BYTES_MAX: number = 8 * 1024 * 1024;
const ENTRY_BYTES = 256;

export interface IdentitiesParts {
  readonly auth: Pick<AuthState, 'revision'>;
  readonly tokens: Pick<Tokens, 'find'>;
  /** Whether clients must present a verified certificate, so that its common name can be trusted as a user name. */
  readonly clientCertAuth: boolean;
  readonly budget?: MemoryBudget;
  /** The callers that have shown access to the data directory. Without a token, they are root. */
  readonly owners?: WeakSet<Peer>;
}

export class Identities {
  readonly #parts: IdentitiesParts;
  /** The cache of valid tokens, keyed by the token's exact text in the metadata. Invalid tokens are never cached. */
  readonly #remembered = new Map<string, ValidToken>();
  readonly #allowance: Allowance;
  readonly #certified = new WeakMap<Peer, Caller>();

  constructor(parts: IdentitiesParts) {
    this.#parts = parts;
    this.#allowance = new Allowance('verified tokens', REMEMBERED_BYTES_MAX, parts.budget);
  }

  /** Identifies the caller. Calls `then` synchronously unless a token must be verified first. */
  find(call: Call, then: (identity: Identity) => void): Cancel {
    const known = this.known(call);
    if (known === undefined) return this.ofToken(tokenOf(call) ?? '', then);
    then(known);
    return NOTHING_TO_CANCEL;
  }

  /**
   * Identifies the caller without waiting. Returns undefined for a token that is not cached, which {@link find} must
   * then verify.
   */
  known(call: Call): Identity | undefined {
    const token = tokenOf(call);
    if (token === undefined) return this.#ofCertificate(call);
    const valid = this.#remembered.get(token);
    if (valid === undefined) return undefined;
    const caller = valid.use();
    if (caller !== undefined) return caller;
    this.#forget(token);
    return 'invalidAuthToken';
  }

  /**
   * Verifies a token and caches it if it is valid. `token` is the text from the metadata, with or without the `Bearer`
   * prefix.
   */
  ofToken(token: string, then: (identity: Identity) => void): Cancel {
    return this.#parts.tokens.find(bareToken(token), (valid) => {
      if (valid !== undefined) this.#remember(token, valid);
      then(valid?.use() ?? 'invalidAuthToken');
    });
  }

  #remember(token: string, valid: ValidToken): void {
    this.#forget(token);
    while (!this.#allowance.take(bytesOf(token))) {
      const [oldest] = this.#remembered.keys();
      if (oldest === undefined) return;
      this.#forget(oldest);
    }
    this.#remembered.set(token, valid);
  }

  #forget(token: string): void {
    if (this.#remembered.delete(token)) this.#allowance.release(bytesOf(token));
  }

  #ofCertificate({ metadata, peer }: Call): Identity {
    const { auth, clientCertAuth, owners } = this.#parts;
    if (owners?.has(peer) === true) return { user: 'root', authRevision: auth.revision };
    // A request that a JSON gateway forwards carries the gateway's certificate, which does not identify the client.
    const isOwn = clientCertAuth && metadata.get('grpcgateway-accept') === undefined;
    if (!isOwn || peer.commonName === undefined) return 'userEmpty';
    const before = this.#certified.get(peer);
    if (before?.authRevision === auth.revision) return before;
    const caller = { user: peer.commonName, authRevision: auth.revision };
    this.#certified.set(peer, caller);
    return caller;
  }
}

/**
 * Estimates the memory of a cache entry. The token counts twice, because the entry also holds the user name that the
 * token may contain.
 */
const bytesOf = (token: string): number => ENTRY_BYTES + 2 * token.length;

export function tokenOf({ metadata }: Pick<Call, 'metadata'>): string | undefined {
  return metadata.get('token') ?? metadata.get('authorization');
}
