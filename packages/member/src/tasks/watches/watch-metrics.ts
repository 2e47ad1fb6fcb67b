/**
 * Metrics for the time that a member spends sending on watch streams, under etcd's names (etcd v3.7.1
 * server/etcdserver/api/v3rpc/metrics.go, watch.go).
 */
import { doublingBuckets, type Line, type Metrics } from '@kv/base';

/** Counts of what was written to one watch stream in one burst. */
export interface Written {
  events: number;
  /** The number of responses that carry events or a progress notification. */
  changes: number;
  /** The number of responses that report the creation or cancellation of a watcher. */
  controls: number;
}

export class WatchMetrics {
  readonly #response: Line;
  readonly #perEvent: Line;
  readonly #control: Line;
  readonly #progress: Line;

  constructor(metrics: Metrics) {
    const line = (name: string, help: string): Line =>
      metrics
        .histogram(
          `etcd_debugging_server_watch_send_loop_${name}_seconds`,
          help,
          doublingBuckets(0.001, 14),
        )
        .of();
    this.#response = line(
      'watch_stream_duration',
      'Time to write the watch responses of one event-loop iteration.',
    );
    this.#perEvent = line(
      'watch_stream_duration_per_event',
      'Time to write the watch responses of one event-loop iteration, divided by the number of events.',
    );
    this.#control = line(
      'control_stream_duration',
      'Time to send the response that a watch was created or cancelled.',
    );
    this.#progress = line(
      'progress_duration',
      'Time to send progress notifications to the watches that asked for them.',
    );
  }

  /**
   * Records the time taken to write one burst of responses to a stream. Unlike in etcd, the whole burst is one
   * observation: a hundred watchers of a stream are notified together, and timing each response costs as much as
   * building it.
   */
  pumped({ events, changes, controls }: Written, durationMs: number): void {
    const seconds = durationMs / 1000;
    if (changes > 0) {
      this.#response.observe(seconds);
      if (events > 0) this.#perEvent.observe(seconds / events);
    } else if (controls > 0) this.#control.observe(seconds);
  }

  progressSent(durationMs: number): void {
    this.#progress.observe(durationMs / 1000);
  }
}
