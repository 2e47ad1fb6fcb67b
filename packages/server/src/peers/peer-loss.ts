/**
 * Detects that a peer's process is gone, as far as the network can tell: no stream to or from the peer is left, and
 * every one of its addresses refuses a new connection. Such a refusal comes from the peer's operating system and means
 * that no process listens there.
 *
 * A firewall that rejects connections looks the same, so safety must never depend on this signal. A failed host or
 * network causes only timeouts, which do not trigger it.
 */

export interface PeerLossParts {
  /** Returns the current URLs of the peer. */
  readonly urls: () => readonly string[];
  /** Returns whether any stream to or from the peer is open. */
  readonly hasStreams: () => boolean;
  /**
   * Called when the peer's process appears to be gone. It is not called again until a stream has been open in the
   * meantime.
   */
  readonly refused: () => void;
}

export class PeerLoss {
  readonly #parts: PeerLossParts;
  /** The URLs that have refused a connection. Any other outcome of a dial, and any opened stream, clears the set. */
  readonly #refused = new Set<string>();
  #wasReached = false;

  constructor(parts: PeerLossParts) {
    this.#parts = parts;
  }

  /** Records that a stream was opened, in either direction. */
  opened(): void {
    this.#wasReached = true;
    this.#refused.clear();
  }

  /**
   * Records that a stream has ended. That alone does not mean that the peer is gone, but it may have been the last open
   * stream.
   */
  ended(): void {
    this.#check();
  }

  /**
   * Records that dialling this URL did not produce a stream. `error` is the network error, or undefined if the peer
   * responded.
   */
  failed(url: string, error: Error | undefined): void {
    if (isRefusedDial(error)) this.#refused.add(url);
    else this.#refused.clear();
    this.#check();
  }

  #check(): void {
    const { urls, hasStreams, refused } = this.#parts;
    if (!this.#wasReached || hasStreams()) return;
    if (!urls().every((url) => this.#refused.has(url))) return;
    this.#wasReached = false;
    refused();
  }
}

/**
 * Returns whether a connection was refused at every IP address of the host. The system call is checked too, because an
 * unreachable DNS server also gives ECONNREFUSED.
 */
export function isRefusedDial(error: unknown): boolean {
  if (error instanceof AggregateError) {
    return error.errors.length > 0 && error.errors.every(isRefusedDial);
  }
  if (!(error instanceof Error)) return false;
  const { code, syscall }: NodeJS.ErrnoException = error;
  // ENOENT counts as a refusal, because a member that exits normally removes its Unix socket file.
  return (code === 'ECONNREFUSED' || code === 'ENOENT') && syscall === 'connect';
}
