/** Tests the errors for malformed requests against those recorded from etcd 3.7.1. */
import { AuthUserAddRequest } from '@kv/proto/auth';
import { expect, it } from 'vitest';
import { malformedRequest } from './status.js';

it.each([
  ['0aff', 'proto: cannot parse invalid wire-format data'],
  ['0a02fffe', 'string field contains invalid UTF-8'],
])('%s', (hex, reason) => {
  let thrown: unknown;
  try {
    AuthUserAddRequest.decode(Buffer.from(hex, 'hex'));
  } catch (error) {
    thrown = error;
  }
  expect(malformedRequest(thrown).message).toBe(`grpc: error unmarshalling request: ${reason}`);
});
