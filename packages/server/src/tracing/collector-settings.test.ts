/** Tests how the variables of OpenTelemetry are read. A real collector is in the daemon's e2e tests. */
import { expect, it } from 'vitest';
import { batchSettings, collectorSettings } from './collector-settings.js';

const file = import.meta.filename;

it('takes the address from the flag alone, and uses no TLS without a file', () => {
  const env = { OTEL_EXPORTER_OTLP_ENDPOINT: 'https://other:1' };
  expect(collectorSettings('[::1]:80', env)).toMatchObject({
    endpoint: { secure: false, address: { host: '::1', port: 80 } },
    metadata: [],
    timeoutMs: 10_000,
  });
});

it('prefers the variables for traces', () => {
  const settings = collectorSettings('c:4317', {
    OTEL_EXPORTER_OTLP_CERTIFICATE: '/nowhere',
    OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE: file,
    OTEL_EXPORTER_OTLP_HEADERS: 'Authorization=Basic%20YQ==, nonsense, b = 2',
    OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: '500',
  });
  expect(settings).toMatchObject({ endpoint: { secure: true }, timeoutMs: 500 });
  expect(settings.metadata).toEqual([
    ['authorization', 'Basic YQ=='],
    ['b', '2'],
  ]);
});

it('refuses TLS settings that it cannot use, instead of sending traces unencrypted', () => {
  const settings = (env: NodeJS.ProcessEnv) => () => collectorSettings('c:4317', env);
  expect(settings({ OTEL_EXPORTER_OTLP_CERTIFICATE: '/nowhere' })).toThrow('open /nowhere');
});

it.each([
  ['dns:///collector:4317', { kind: 'tcp', host: 'collector', port: 4317 }],
  ['dns:collector:4317', { kind: 'tcp', host: 'collector', port: 4317 }],
  ['dns://192.0.2.53/collector', { kind: 'tcp', host: 'collector', port: 443 }],
  ['passthrough:///[::1]:4317', { kind: 'tcp', host: '::1', port: 4317 }],
  ['dns:4317', { kind: 'tcp', host: 'dns', port: 4317 }],
  ['unix:///run/otel.sock', { kind: 'unix', path: '/run/otel.sock' }],
  ['unix:otel.sock', { kind: 'unix', path: 'otel.sock' }],
  ['unix-abstract:otel', { kind: 'unix', path: '\0otel' }],
])('dials the gRPC target %s', (target, address) => {
  expect(collectorSettings(target, {}).endpoint.address).toEqual(address);
});

it('reads the size and the delay of batches, and ignores what is no positive integer', () => {
  const env = {
    OTEL_BSP_SCHEDULE_DELAY: '50',
    OTEL_BSP_MAX_QUEUE_SIZE: '9000',
    OTEL_BSP_EXPORT_TIMEOUT: '',
    OTEL_BSP_MAX_EXPORT_BATCH_SIZE: 'many',
  };
  expect(batchSettings(env)).toEqual({ scheduledDelayMillis: 50, maxQueueSize: 9000 });
});
