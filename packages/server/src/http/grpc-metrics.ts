/** Counts gRPC calls by service and method, under the metric names that etcd's dashboards query. */
import type { Histogram } from '@kv/base';
import { RpcCode } from '@kv/rpc';
import type { CallType, MethodObserver } from '@kv/rpc';
import { ValueFamily } from './exposition.js';
import type { Sample } from './exposition.js';
import type { PrometheusMetrics } from './prometheus.js';

/** The names that grpc-go gives to the status codes. They are the values of the label `grpc_code`. */
const CODE_NAMES: Readonly<Record<RpcCode, string>> = {
  [RpcCode.ok]: 'OK',
  [RpcCode.cancelled]: 'Canceled',
  [RpcCode.unknown]: 'Unknown',
  [RpcCode.invalidArgument]: 'InvalidArgument',
  [RpcCode.deadlineExceeded]: 'DeadlineExceeded',
  [RpcCode.notFound]: 'NotFound',
  [RpcCode.alreadyExists]: 'AlreadyExists',
  [RpcCode.permissionDenied]: 'PermissionDenied',
  [RpcCode.resourceExhausted]: 'ResourceExhausted',
  [RpcCode.failedPrecondition]: 'FailedPrecondition',
  [RpcCode.aborted]: 'Aborted',
  [RpcCode.outOfRange]: 'OutOfRange',
  [RpcCode.unimplemented]: 'Unimplemented',
  [RpcCode.internal]: 'Internal',
  [RpcCode.unavailable]: 'Unavailable',
  [RpcCode.dataLoss]: 'DataLoss',
  [RpcCode.unauthenticated]: 'Unauthenticated',
};

export type ObserveMethod = (service: string, method: string, type: CallType) => MethodObserver;

/**
 * The streaming methods whose failures have a metric of their own, with the value that etcd uses for the label `API`.
 */
const COUNTED_STREAMS: Readonly<Record<string, string>> = {
  'etcdserverpb.Watch/Watch': 'watch',
  'etcdserverpb.Lease/LeaseKeepAlive': 'lease-keepalive',
};

/**
 * The status codes with which a stream ends when a client's message cannot be received: the message is malformed, is
 * too large, or uses an unknown compression. Send failures are not counted, because a send fails only when the client
 * has gone, which etcd does not count either (etcd v3.7.1 server/etcdserver/api/v3rpc/watch.go, lease.go, util.go).
 */
const RECEIVE_FAILURES: readonly RpcCode[] = [
  RpcCode.internal,
  RpcCode.resourceExhausted,
  RpcCode.unimplemented,
];

/** The upper bounds of the duration buckets, in seconds. They are the defaults of the Prometheus client for Go. */
const DURATION_BOUNDS: readonly number[] = [
  0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10,
];

/**
 * Registers the gRPC metrics. Returns the function that a transport calls once per method to get that method's
 * observer; from then on the method's counters are exposed, starting at zero. With `extensive` (`--metrics=extensive`),
 * call durations are recorded as well.
 */
export function grpcMetrics(
  metrics: PrometheusMetrics,
  { extensive }: { readonly extensive: boolean } = { extensive: false },
): ObserveMethod {
  const labels = ['grpc_type', 'grpc_service', 'grpc_method'];
  const family = (name: string, help: string, names: readonly string[]): ValueFamily =>
    metrics.register(new ValueFamily('counter', name, help, names));
  const started = family('grpc_server_started_total', 'Number of gRPC calls started.', labels);
  const handled = family(
    'grpc_server_handled_total',
    'Number of gRPC calls completed, by status code.',
    [...labels, 'grpc_code'],
  );
  const received = family(
    'grpc_server_msg_received_total',
    'Number of gRPC messages received from clients.',
    labels,
  );
  const sent = family(
    'grpc_server_msg_sent_total',
    'Number of gRPC messages sent to clients.',
    labels,
  );
  const bytesIn = family(
    'etcd_network_client_grpc_received_bytes_total',
    'Bytes received from clients in gRPC messages.',
    [],
  ).child();
  const bytesOut = family(
    'etcd_network_client_grpc_sent_bytes_total',
    'Bytes sent to clients in gRPC messages.',
    [],
  ).child();
  const streamFailures = family(
    'etcd_network_server_stream_failures_total',
    'Number of streams that failed because a message from the client could not be received.',
    ['Type', 'API'],
  );
  const durations = extensive
    ? metrics.histogram(
        'grpc_server_handling_seconds',
        'Duration of gRPC calls in seconds.',
        DURATION_BOUNDS,
        labels,
      )
    : undefined;
  return (service, method, type) => {
    const api = COUNTED_STREAMS[`${service}/${method}`];
    const of = [type, service, method];
    const codes: Sample[] = [];
    for (const [code, name] of Object.entries(CODE_NAMES)) {
      codes[Number(code)] = handled.child(...of, name);
    }
    const counter = new MethodCounter(
      started.child(...of),
      received.child(...of),
      sent.child(...of),
      codes,
      bytesIn,
      bytesOut,
      () => {
        if (api !== undefined) streamFailures.child('receive', api).value += 1;
      },
    );
    return durations === undefined ? counter : timed(counter, durations.of(...of));
  };
}

/** Extends an observer so that it also records the duration of each call. */
const timed = (observer: MethodObserver, durations: ReturnType<Histogram['of']>): MethodObserver =>
  Object.assign(observer, {
    lasted: (durationMs: number) => {
      durations.observe(durationMs / 1000);
    },
  });

class MethodCounter implements MethodObserver {
  readonly #started: Sample;
  readonly #received: Sample;
  readonly #sent: Sample;
  readonly #handled: readonly Sample[];
  readonly #bytesIn: Sample;
  readonly #bytesOut: Sample;
  readonly #receiveFailed: () => void;

  constructor(
    started: Sample,
    received: Sample,
    sent: Sample,
    handled: readonly Sample[],
    bytesIn: Sample,
    bytesOut: Sample,
    receiveFailed: () => void,
  ) {
    this.#started = started;
    this.#received = received;
    this.#sent = sent;
    this.#handled = handled;
    this.#bytesIn = bytesIn;
    this.#bytesOut = bytesOut;
    this.#receiveFailed = receiveFailed;
  }

  started(): void {
    this.#started.value += 1;
  }

  received(bytes: number): void {
    this.#received.value += 1;
    this.#bytesIn.value += bytes;
  }

  sent(bytes: number): void {
    this.#sent.value += 1;
    this.#bytesOut.value += bytes;
  }

  handled(code: RpcCode): void {
    const sample = this.#handled[code];
    if (sample !== undefined) sample.value += 1;
    if (RECEIVE_FAILURES.includes(code)) this.#receiveFailed();
  }
}
