/** Shows what a member that cannot serve is waiting for: as JSON at `/_kv/waiting`, and as metrics. */
import type { StartPhase, StartProgress } from '@kv/member';
import { onlyGet, replyJson } from './answers.js';
import type { HttpHandler } from './exchange.js';
import { sampledFamily } from './exposition.js';
import type { PrometheusMetrics } from './prometheus.js';

export interface WaitingSource {
  /** The member's `--name` and `--initial-advertise-peer-urls`. It may have no ID yet. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** Returns undefined while the member serves clients normally. */
  progress(): StartProgress | undefined;
}

const PHASES = Object.keys({
  starting: true,
  founding: true,
  joining: true,
  repairing: true,
  restoring: true,
  'taking-over': true,
  withdrawn: true,
} satisfies Record<StartPhase, true>);

export function describeProgress({ phase, reason, hint }: StartProgress): string {
  return `${phase}: ${reason}${hint === undefined ? '' : ` (${hint})`}`;
}

export function waitingHandler(source: WaitingSource): HttpHandler {
  return onlyGet((_, reply) => {
    const { name, peerUrls } = source;
    const progress = source.progress();
    const report = { isWaiting: progress !== undefined, name, peerUrls, ...progress };
    replyJson(reply, `${JSON.stringify(report)}\n`);
  });
}

export function waitingMetrics(metrics: PrometheusMetrics, source: WaitingSource): void {
  metrics.register(
    sampledFamily(
      'kv_server_waiting',
      'The value is 1 for the phase in which the member is while it cannot serve clients.',
      ['phase'],
      () => {
        const current = source.progress()?.phase;
        return PHASES.map((phase) => [Number(phase === current), phase]);
      },
    ),
  );
  metrics.register(
    sampledFamily(
      'kv_server_waiting_info',
      'The labels say what the member waits for, and what the operator can do. They are empty, and the value is 0, while it serves clients.',
      ['reason', 'hint'],
      () => {
        const progress = source.progress();
        return [[Number(progress !== undefined), progress?.reason ?? '', progress?.hint ?? '']];
      },
    ),
  );
  metrics.gaugeOf(
    'kv_server_waiting_for_operator',
    'The value is 1 while the member waits for something that is unlikely to happen without the operator.',
    () => Number(source.progress()?.hint !== undefined),
  );
  metrics.gaugeOf(
    'kv_server_waiting_done_bytes',
    'Bytes that the transfer or import for which the member waits has completed, or 0 if there is none.',
    () => source.progress()?.doneBytes ?? 0,
  );
  metrics.gaugeOf(
    'kv_server_waiting_total_bytes',
    'Size of the transfer for which the member waits, or 0 if there is none or its size is unknown.',
    () => source.progress()?.totalBytes ?? 0,
  );
}
