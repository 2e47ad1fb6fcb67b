/** Tests the spans of gRPC calls, with a fake of the OpenTelemetry packages that records them. */
import { RpcCode, RpcError } from '@kv/rpc';
import type { Service, StreamCall, UnaryCall } from '@kv/rpc';
import { FakeStreamCall, FakeUnaryCall, metadataOf } from '@kv/member/testing';
import { expect, it } from 'vitest';
import { openTracing } from './tracing.js';

const settings = { address: 'c:4317', serviceName: 'etcd', instanceId: 'i', samplesPerMillion: 5 };

interface Kept {
  readonly name: string;
  readonly parent: unknown;
  readonly attributes: Record<string, unknown>;
  status?: unknown;
  ended: number;
}

/** Creates the fake OpenTelemetry packages, which record their configuration and the spans. */
function telemetry() {
  const spans: Kept[] = [];
  const made: unknown[][] = [];
  const part = (name: string) =>
    class {
      constructor(...args: readonly unknown[]) {
        made.push([name, ...args]);
      }
    };
  class TracerProvider extends part('provider') {
    getTracer = () => ({
      startSpan: (name: string, options: { attributes: object }, parent: unknown) => {
        const span: Kept = { name, parent, attributes: { ...options.attributes }, ended: 0 };
        spans.push(span);
        return {
          setAttribute: (key: string, value: unknown) => (span.attributes[key] = value),
          setStatus: (status: unknown) => (span.status = status),
          end: () => span.ended++,
        };
      },
    });
    shutdown = () => new Promise<void>(() => undefined);
  }
  const parts = ['BatchSpanProcessor', 'ParentBasedSampler', 'TraceIdRatioBasedSampler'];
  const all = {
    ...Object.fromEntries([...parts, 'AlwaysOffSampler'].map((name) => [name, part(name)])),
    TracerProvider,
    resourceFromAttributes: (attributes: object) => attributes,
    ROOT_CONTEXT: 'root',
    trace: { setSpanContext: (_: unknown, span: unknown) => span },
  };
  return { spans, made, load: () => Promise.resolve(all) };
}

const service: Service = {
  name: 'etcdserverpb.KV',
  methods: {
    Put: {
      type: 'unary',
      handler: (call: UnaryCall) => {
        call.reply(call.request);
      },
    },
    Txn: {
      type: 'unary',
      handler: (call: UnaryCall) => {
        call.fail(new RpcError(RpcCode.deadlineExceeded, 'gone'));
      },
    },
    Watch: {
      type: 'stream',
      requestStream: true,
      handler: (call: StreamCall) => {
        call.end();
      },
    },
  },
};

function run([traced]: readonly Service[], name: string, metadata = {}): void {
  const method = traced?.methods[name];
  if (method?.type === 'unary') {
    method.handler(new FakeUnaryCall(new Uint8Array(1), metadataOf(metadata)));
  } else method?.handler(new FakeStreamCall(metadataOf(metadata)));
}

it('each call has a span with its name, its parent and how it ended', async () => {
  const { spans, made, load } = telemetry();
  const tracing = await openTracing(settings, load);
  const traced = tracing.trace([service]);
  const [traceId, spanId] = ['4bf92f3577b34da6a3ce929d0e0e4736', '00f067aa0ba902b7'];
  run(traced, 'Put', { traceparent: `00-${traceId}-${spanId}-01` });
  run(traced, 'Txn', { traceparent: 'nonsense' });
  run(traced, 'Watch');
  const rpc = (method: string, status: string) => ({
    'rpc.system.name': 'grpc',
    'rpc.method': `etcdserverpb.KV/${method}`,
    'rpc.response.status_code': status,
  });
  expect(spans).toEqual([
    {
      name: 'etcdserverpb.KV/Put',
      parent: { traceId, spanId, traceFlags: 1, isRemote: true },
      attributes: rpc('Put', 'OK'),
      ended: 1,
    },
    {
      name: 'etcdserverpb.KV/Txn',
      parent: 'root',
      ended: 1,
      attributes: rpc('Txn', 'DEADLINE_EXCEEDED'),
      status: { code: 2, message: 'gone' },
    },
    {
      name: 'etcdserverpb.KV/Watch',
      parent: 'root',
      ended: 1,
      attributes: rpc('Watch', 'OK'),
    },
  ]);
  expect(made).toContainEqual(['TraceIdRatioBasedSampler', 0.000005]);
  const resource = { 'service.name': 'etcd', 'service.instance.id': 'i' };
  expect(made).toContainEqual(['provider', expect.objectContaining({ resource })]);
  // Closing must not hang if the collector does not respond.
  await tracing.close(1);
});

it('packages that are not installed are named, with the command that installs them', async () => {
  const load = () => Promise.reject(new Error('Cannot find package'));
  await expect(openTracing(settings, load)).rejects.toThrow(
    /not installed: npm install @opentelemetry\/api@\S+ @opentelemetry\/sdk-trace@/,
  );
});
