/**
 * Warms up the JIT compiler: runs the most common requests through a temporary member, from HTTP/2 to the database and
 * back, so that the first real requests run optimized code.
 */
import { silentLogger } from '@kv/base';
import { defaultMemberConfig, openScratchMember } from '@kv/member';
import { Compare_CompareTarget, PutRequest, RangeRequest, TxnRequest, kvService } from '@kv/proto';
import { warmUp } from '@kv/rpc';
import type { WarmUpMethod, WarmUpOptions } from '@kv/rpc';
import { collectSpecimens } from '@kv/wire';
import { grpcMetrics } from './http/grpc-metrics.js';
import { PrometheusMetrics } from './http/prometheus.js';
import { http2ClientTransport } from './transport/http2-client-transport.js';

/**
 * The number of distinct keys. It is small enough that each key is created, overwritten and read during the warm-up.
 */
const KEYS = 61;
const VALUE_BYTES = 160;

function methodOf(path: string, encode: (key: Uint8Array) => Uint8Array): WarmUpMethod {
  const requests: Uint8Array[] = [];
  const keyOf = (n: number): Uint8Array => Buffer.from(`/warm-up/of/key/${String(n)}`);
  return { path, request: (n) => (requests[n % KEYS] ??= encode(keyOf(n % KEYS))) };
}

function commonMethods(): readonly WarmUpMethod[] {
  const { put, range, txn } = kvService;
  const value = new Uint8Array(VALUE_BYTES);
  const puts = methodOf(put.path, (key) => put.request.encode(PutRequest.create({ key, value })));
  const gets = methodOf(range.path, (key) => range.request.encode(RangeRequest.create({ key })));
  // This is the transaction with which Kubernetes creates an object.
  const txns = methodOf(txn.path, (key) =>
    txn.request.encode(
      TxnRequest.create({
        compare: [
          {
            key,
            target: Compare_CompareTarget.MOD,
            targetUnion: { $case: 'modRevision', value: 0n },
          },
        ],
        success: [{ request: { $case: 'requestPut', value: { key, value } } }],
        failure: [{ request: { $case: 'requestRange', value: { key } } }],
      }),
    ),
  );
  return [puts, gets, txns, puts, puts, puts, puts];
}

/**
 * Runs the warm-up and resolves with the number of successful calls. They touch no disk or socket, and do not appear in
 * this process's log or metrics.
 */
export async function warmUpMember(options: Omit<WarmUpOptions, 'target'>): Promise<number> {
  const metrics = new PrometheusMetrics();
  await using member = await openScratchMember(metrics);
  const transport = http2ClientTransport({
    services: member.services,
    maxRequestBytes: defaultMemberConfig.maxRequestBytes,
    daemon: {
      maxConcurrentStreams: 0,
      grpcKeepaliveIntervalMs: 0,
      grpcKeepaliveTimeoutMs: 0,
      grpcKeepaliveMinTimeMs: 0,
    },
    observe: grpcMetrics(metrics),
    logger: silentLogger,
  });
  const target = { transport, methods: commonMethods() };
  const endCollecting = collectSpecimens();
  return await warmUp({ ...options, target }).finally(endCollecting);
}
