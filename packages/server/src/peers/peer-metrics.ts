/** The metrics of the traffic between members, under etcd's metric names. */
import {
  doublingBuckets,
  hexOf,
  type Counter,
  type Gauge,
  type Histogram,
  type Metrics,
} from '@kv/base';
import type { MemberId } from '@kv/member';

/** Counts the bytes that this member exchanges with one peer. */
export interface PeerBytes {
  readonly sent: (bytes: number) => void;
  readonly received: (bytes: number) => void;
}

export class PeerMetrics {
  readonly #sent: Counter;
  readonly #received: Counter;
  readonly #failed: Counter;
  readonly #malformed: Counter;
  readonly #known: Gauge;
  readonly #active: Gauge;
  readonly #disconnected: Counter;
  readonly #roundTrip: Histogram;
  readonly #local: string;

  constructor(metrics: Metrics, local: MemberId) {
    this.#local = hexOf(local);
    this.#sent = metrics.counter('etcd_network_peer_sent_bytes_total', 'Bytes sent to peers.', [
      'To',
    ]);
    this.#received = metrics.counter(
      'etcd_network_peer_received_bytes_total',
      'Bytes received from peers.',
      ['From'],
    );
    this.#failed = metrics.counter(
      'etcd_network_peer_sent_failures_total',
      'Number of failures to send messages to a peer.',
      ['To'],
    );
    this.#malformed = metrics.counter(
      'etcd_network_peer_received_failures_total',
      'Number of messages from a peer that could not be decoded.',
      ['From'],
    );
    const pair = ['Local', 'Remote'];
    this.#known = metrics.gauge(
      'etcd_network_known_peers',
      'Whether this member knows the remote member (1) or no longer does (0).',
      pair,
    );
    this.#active = metrics.gauge(
      'etcd_network_active_peers',
      'Whether this member is connected to the remote member (1) or not (0).',
      pair,
    );
    this.#disconnected = metrics.counter(
      'etcd_network_disconnected_peers_total',
      'Number of times that the connection to a peer was lost.',
      pair,
    );
    this.#roundTrip = metrics.histogram(
      'etcd_network_peer_round_trip_time_seconds',
      'Round-trip time of probes to a peer, in seconds.',
      doublingBuckets(0.0001, 16),
      ['To'],
    );
    this.#known.set(1, this.#local, this.#local);
  }

  known(id: MemberId, isKnown: boolean): void {
    this.#known.set(isKnown ? 1 : 0, this.#local, hexOf(id));
    if (!isKnown) this.#active.set(0, this.#local, hexOf(id));
  }

  /** Records that a peer has become active or inactive. Call it only when that state changes. */
  reached(id: MemberId, isReached: boolean): void {
    this.#active.set(isReached ? 1 : 0, this.#local, hexOf(id));
    if (!isReached) this.#disconnected.inc(1, this.#local, hexOf(id));
  }

  roundTrip(to: MemberId, durationMs: number): void {
    this.#roundTrip.observe(durationMs / 1000, hexOf(to));
  }

  receiveFailed(from: MemberId): void {
    this.#malformed.inc(1, hexOf(from));
  }

  /**
   * Returns the byte counters of one peer. Callers keep the result, so that the label is not formatted again for every
   * message.
   */
  bytesOf(peer: MemberId): PeerBytes {
    const label = hexOf(peer);
    return {
      sent: (bytes) => {
        this.#sent.inc(bytes, label);
      },
      received: (bytes) => {
        this.#received.inc(bytes, label);
      },
    };
  }

  sendFailed(to: MemberId): void {
    this.#failed.inc(1, hexOf(to));
  }
}
