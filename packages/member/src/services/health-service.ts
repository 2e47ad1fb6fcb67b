/**
 * Implements and declares `grpc.health.v1.Health`. It knows only the empty service name, which stands for the whole
 * server, and reports it as SERVING while the member judges itself ready.
 */
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthCheckResponse_ServingStatus as ServingStatus,
  HealthListRequest,
  HealthListResponse,
  healthService,
} from '@kv/proto';
import type { StreamCall, UnaryCall } from '@kv/rpc';
import { declareService, type DeclaredService } from '../pipeline/declare-service.js';
import { readRequest } from '../pipeline/request-bytes.js';
import { rpcErrorOf } from '../pipeline/status.js';
import type { HealthMonitor } from '../tasks/health/monitor.js';

type Health = Pick<HealthMonitor, 'current' | 'onChange'>;

const WHOLE_SERVER = '';

function responseOf({ current }: Health): HealthCheckResponse {
  return { status: current.isReady ? ServingStatus.SERVING : ServingStatus.NOT_SERVING };
}

function check(health: Health, call: UnaryCall): void {
  const request = readRequest(call, () => HealthCheckRequest.decode(call.request));
  if (request === undefined) return;
  if (request.service === WHOLE_SERVER)
    call.reply(HealthCheckResponse.encode(responseOf(health)).finish());
  else call.fail(rpcErrorOf('unknownHealthService'));
}

function list(health: Health, call: UnaryCall): void {
  if (readRequest(call, () => HealthListRequest.decode(call.request)) === undefined) return;
  const statuses = new Map([[WHOLE_SERVER, responseOf(health)]]);
  call.reply(HealthListResponse.encode({ statuses }).finish());
}

/** Sends the status, and then each change of it. */
function watch(health: Health, call: StreamCall): void {
  let stop: (() => void) | undefined;
  call.onCancel(() => stop?.());
  call.onMessage((message) => {
    const request = readRequest(call, () => HealthCheckRequest.decode(message));
    if (request === undefined) return;
    let sent: ServingStatus | undefined;
    const send = (): void => {
      const status =
        request.service === WHOLE_SERVER
          ? responseOf(health).status
          : ServingStatus.SERVICE_UNKNOWN;
      if (status !== sent) call.write(HealthCheckResponse.encode({ status }).finish());
      sent = status;
    };
    stop?.();
    stop = health.onChange(send);
    send();
  });
}

export const HEALTH_SERVICE: DeclaredService<{ readonly health: Health }> = declareService({
  methods: healthService,
  create: ({ health }: { readonly health: Health }) => health,
  rpcs: {
    check: {
      handler: (health) => check.bind(undefined, health),
      access: 'nothing',
      admission: 'voters',
      // Health checks are urgent because orchestrators restart a member that responds to them late.
      work: 'urgent',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
    list: {
      handler: (health) => list.bind(undefined, health),
      access: 'nothing',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
    watch: {
      handler: (health) => watch.bind(undefined, health),
      access: 'nothing',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
  },
});
