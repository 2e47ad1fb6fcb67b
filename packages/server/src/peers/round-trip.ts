/** Periodically measures the round-trip time to a peer, and compares its clock with ours (etcd v3.7.1 rafthttp/probing_status.go). */
import { PeriodicTask, type Clock } from '@kv/base';
import type { HttpClient } from './http-client.js';
import { PROBE_PERIOD_MS, PROBE_RETRY_MS, REQUEST_TIMEOUT_MS } from './limits.js';
import type { UrlRotation } from './url-rotation.js';

export interface RoundTripParts {
  readonly clock: Clock;
  readonly client: Pick<HttpClient, 'send'>;
  readonly urls: Pick<UrlRotation, 'current'>;
  readonly measured: (durationMs: number) => void;
  /**
   * Called when the peer's clock differs from ours by at least `driftMs`, and that exceeds the one second that etcd
   * tolerates.
   */
  readonly drifted: (driftMs: number, durationMs: number) => void;
}

const CLOCK_DRIFT_MS_MAX = 1000;

const NO_BODY: Uint8Array = new Uint8Array(0);

export class RoundTripProbe {
  readonly #parts: RoundTripParts;
  readonly #task: PeriodicTask;

  constructor(parts: RoundTripParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
  }

  start(): void {
    this.#after(PROBE_RETRY_MS);
  }

  close(): void {
    this.#task.close();
  }

  #after(delayMs: number): void {
    this.#task.after(delayMs, () => {
      this.#probe();
    });
  }

  #report(durationMs: number, body: Buffer): void {
    const { clock, measured, drifted } = this.#parts;
    measured(durationMs);
    const peerMs = Date.parse(/"Now":"([^"]+)"/.exec(body.toString('latin1'))?.[1] ?? '');
    // The peer read its clock at some unknown point during the round trip. Only the distance from that whole interval
    // is certainly clock drift, so a slow response does not cause a warning.
    const nowMs = clock.wallMs();
    const driftMs = Math.max(peerMs - nowMs, nowMs - durationMs - peerMs);
    if (driftMs > CLOCK_DRIFT_MS_MAX) drifted(driftMs, durationMs);
  }

  #probe(): void {
    const { clock, client, urls } = this.#parts;
    const startedMs = clock.monotonicMs();
    const url = `${urls.current()}/raft/probing`;
    const probe = { method: 'GET', url, headers: {}, body: NO_BODY } as const;
    client.send({ ...probe, timeoutMs: REQUEST_TIMEOUT_MS }).then(
      ({ status, body }) => {
        if (status === 200 && !this.#task.isClosed)
          this.#report(clock.monotonicMs() - startedMs, body);
        this.#after(status === 200 ? PROBE_PERIOD_MS : PROBE_RETRY_MS);
      },
      () => {
        this.#after(PROBE_RETRY_MS);
      },
    );
  }
}
