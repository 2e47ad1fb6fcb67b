/** Goal: the remedy of a timeout names the option that set the limit. Method: errors of two methods. */
import { expect, test } from 'vitest';
import { KvError } from './errors.js';

test.each([
  ['/etcdserverpb.Auth/Authenticate', '`dialTimeoutMs`'],
  ['/etcdserverpb.KV/Range', '`timeoutMs`'],
])('a timeout of %s names %s', (methodPath, option) => {
  expect(new KvError('deadline', 'late', { outcome: 'definite', methodPath }).remedy).toContain(
    option,
  );
});
