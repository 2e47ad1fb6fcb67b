/**
 * Implements and declares `grpc.health.v1.Health`. It knows only the empty service name, which stands for the whole
 * server, and always reports it as SERVING.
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

const SERVING = { status: ServingStatus.SERVING } as const;
const WHOLE_SERVER = '';

function check(call: UnaryCall): void {
  const request = readRequest(call, () => HealthCheckRequest.decode(call.request));
  if (request === undefined) return;
  if (request.service === WHOLE_SERVER) call.reply(HealthCheckResponse.encode(SERVING).finish());
  else call.fail(rpcErrorOf('unknownHealthService'));
}

function list(call: UnaryCall): void {
  if (readRequest(call, () => HealthListRequest.decode(call.request)) === undefined) return;
  const statuses = new Map([[WHOLE_SERVER, SERVING]]);
  call.reply(HealthListResponse.encode({ statuses }).finish());
}

/** Sends the status once. The status never changes, so the stream then stays open without further messages. */
function watch(call: StreamCall): void {
  call.onMessage((message) => {
    const request = readRequest(call, () => HealthCheckRequest.decode(message));
    if (request === undefined) return;
    const status =
      request.service === WHOLE_SERVER ? ServingStatus.SERVING : ServingStatus.SERVICE_UNKNOWN;
    call.write(HealthCheckResponse.encode({ status }).finish());
  });
}

export const HEALTH_SERVICE: DeclaredService<unknown> = declareService({
  methods: healthService,
  create: () => undefined,
  rpcs: {
    check: {
      handler: () => check,
      access: 'nothing',
      admission: 'voters',
      // Health checks are urgent because orchestrators restart a member that responds to them late.
      work: 'urgent',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
    list: {
      handler: () => list,
      access: 'nothing',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
    watch: {
      handler: () => watch,
      access: 'nothing',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
  },
});
