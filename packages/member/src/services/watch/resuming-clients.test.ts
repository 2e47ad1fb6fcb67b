import { expect, it } from 'vitest';
import { resumesWatch } from './resuming-clients.js';

it.each<[Record<string, string>, boolean]>([
  [{ 'user-agent': 'grpc-go/1.79.3' }, true],
  [{ 'user-agent': 'my-app/2 grpc-java-netty/1.70.0' }, true],
  [{ 'user-agent': 'grpc-node-js/1.14.7' }, true],
  [{ 'user-agent': 'grpc-node-kv/0.5.0' }, true],
  [{}, true],
  [{ 'user-agent': 'tonic/0.12.3', hasleader: 'true' }, true],
  [{ 'user-agent': 'tonic/0.12.3' }, false],
  [{ 'user-agent': 'grpc-python/1.70.0 grpc-c/45.0.0 (linux; chttp2)' }, false],
  [{ 'grpcgateway-user-agent': 'python-requests/2.32.3' }, false],
  [{ 'grpcgateway-user-agent': 'Patroni/4.0.7 Python/3.11.7 Linux' }, false],
])('a client with %j resumes its watch: %s', (fields, expected) => {
  expect(resumesWatch({ get: (name) => fields[name], getBinary: () => undefined })).toBe(expected);
});
