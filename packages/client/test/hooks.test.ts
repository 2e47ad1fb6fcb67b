/**
 * Goal: hooks see every call, retry and connection, cannot break a call, and produce spans and metrics for
 * OpenTelemetry.
 */
import { RangeRequest, RangeResponse, kvService } from '@kv/proto/kv';
import { expect, test } from 'vitest';
import { Hooks, type ClientHooks } from '../src/calls/hooks.js';
import { openTelemetryHooks } from '../src/opentelemetry.js';
import { RawClient } from '../src/calls/raw.js';
import { wireTransport } from '@kv/rpc/client';
import { Failure, fakeServer, type FakeServer, type UnaryHandler } from './fake-server.js';

const range = kvService.range.path;
const answer = kvService.range.response.encode(RangeResponse.create({ count: 1n }));
const request = RangeRequest.create({ key: Uint8Array.of(1) });

/** Refuses the first call. */
function flaky(
  onCall: (metadata: ReadonlyMap<string, string>) => void = () => undefined,
): Promise<FakeServer> {
  let calls = 0;
  const handler: UnaryHandler = (_request, metadata) => {
    calls += 1;
    onCall(metadata);
    if (calls === 1) throw new Failure(14, 'etcdserver: leader changed');
    return answer;
  };
  return fakeServer({ [range]: handler });
}

async function callOnce(server: FakeServer, hooks: ClientHooks): Promise<void> {
  await using client = await RawClient.open({
    endpoints: [server.endpoint],
    transport: wireTransport,
    hooks,
  });
  await client.call(kvService.range, request);
}

test('what hooks hear of one call that was repeated', async () => {
  await using server = await flaky();
  const heard: unknown[] = [];
  await callOnce(server, {
    onRequest: ({ methodPath, requestBytes }) => {
      heard.push(['request', methodPath, requestBytes]);
      return 'state';
    },
    onRetry: ({ attempt, error }, state) => heard.push(['retry', attempt, error.message, state]),
    onResponse: ({ attempts, error, responseBytes, endpoint }, state) =>
      heard.push(['response', attempts, error, responseBytes, endpoint, state]),
    onConnection: ({ state }) => heard.push(['connection', state]),
  });
  expect(heard).toEqual([
    ['request', range, 3],
    ['connection', 'connected'],
    ['retry', 0, 'etcdserver: leader changed', 'state'],
    ['response', 2, undefined, answer.length, server.endpoint, 'state'],
  ]);
});

test('a hook that throws breaks nothing', async () => {
  await using server = await flaky();
  const broken = (): never => {
    throw new Error('hook');
  };
  await callOnce(server, {
    onRequest: broken,
    onRetry: broken,
    onResponse: broken,
    onConnection: broken,
  });
});

test('a failure is heard as the caller gets it', async () => {
  await using server = await fakeServer({});
  const errors: unknown[] = [];
  await using client = await RawClient.open({
    endpoints: [server.endpoint],
    transport: wireTransport,
    hooks: { onResponse: ({ error }) => errors.push(error) },
  });
  const thrown: unknown = await client
    .call(kvService.range, request)
    .catch((error: unknown) => error);
  expect(errors).toEqual([thrown]);
});

test('OpenTelemetry: a client span with its parent, sent along; a histogram; whether the client is current', async () => {
  const headers: (string | undefined)[] = [];
  await using server = await flaky((metadata) => headers.push(metadata.get('traceparent')));
  const log: unknown[] = [];
  const current: unknown[] = [];
  const span = {
    setAttributes: (attributes: object) => log.push(attributes),
    setStatus: () => undefined,
    recordException: () => undefined,
    addEvent: (name: string) => log.push(name),
    end: () => log.push('end'),
  };
  await callOnce(
    server,
    openTelemetryHooks<string, typeof span>({
      context: { active: () => 'parent' },
      trace: {
        getTracer: () => ({
          startSpan: (name, { kind }, context) => {
            log.push([name, kind, context]);
            return span;
          },
        }),
        setSpan: (context) => `${context}+span`,
      },
      propagation: {
        inject: (context, carrier) => {
          carrier['traceparent'] = context;
        },
      },
      metrics: {
        getMeter: () => ({
          createHistogram: (name) => ({ record: (ms) => log.push([name, ms >= 0]) }),
          createUpDownCounter: (name) => ({ add: (change) => current.push([name, change]) }),
        }),
      },
    }),
  );
  expect(headers).toEqual(['parent+span', 'parent+span']);
  expect(current).toEqual([0, 1, -1].map((change) => ['kv.client.current', change]));
  expect(log).toEqual([
    ['etcdserverpb.KV/Range', 2, 'parent'],
    'retry',
    ['rpc.client.duration', true],
    expect.objectContaining({
      'rpc.method': 'Range',
      'rpc.grpc.status_code': 0,
      'rpc.attempts': 2,
    }),
    'end',
  ]);
});

test('OpenTelemetry: a job carries the context of its producer, and its handler runs in a span below it', async () => {
  const log: unknown[] = [];
  let active = 'producer';
  const span = {
    setAttributes: () => undefined,
    setStatus: ({ message }: { message?: string }) => log.push(message),
    recordException: () => undefined,
    addEvent: () => undefined,
    end: () => log.push('end'),
  };
  const hooks = openTelemetryHooks<string, typeof span>({
    ROOT_CONTEXT: 'root',
    context: {
      active: () => active,
      with: (context, run) => {
        active = context;
        run();
        active = 'outside';
      },
    },
    trace: {
      getTracer: () => ({
        startSpan: (name, { kind }, context) => (log.push([name, kind, context]), span),
      }),
      setSpan: (context) => `${context}+span`,
    },
    propagation: {
      inject: (context, carrier) =>
        Object.assign(carrier, { traceparent: context, baggage: 'user=ann' }),
      extract: (context, carrier) => `${context}+${carrier['traceparent'] ?? ''}`,
    },
    metrics: { getMeter: () => ({ createHistogram: () => ({ record: () => undefined }) }) },
  });
  const guarded = new Hooks(hooks);
  const job = { queue: 'mails', id: 'a', attempt: 1, traceContext: guarded.jobAdded('mails') };
  expect(job.traceContext).toEqual({ traceparent: 'producer' });
  const result = guarded.runJob(
    job,
    () => (log.push(active), Promise.reject(new Error('no mail'))),
  );
  await expect(result).rejects.toThrow('no mail');
  await expect
    .poll(() => log)
    .toEqual([['process mails', 4, 'root+producer'], 'root+producer+span', 'no mail', 'end']);
});
