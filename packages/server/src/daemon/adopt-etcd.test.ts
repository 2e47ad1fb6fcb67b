/** The hint of a failed takeover says whether etcd may be started again. Following the wrong one would serve an empty store. */
import { expect, it } from 'vitest';
import { explainTakeoverError } from './adopt-etcd.js';
import { hintFor } from './start-error.js';

it('warns against starting etcd once the takeover is committed', () => {
  const error = Object.assign(new Error('member has appeared'), { isCommitted: true });
  expect(hintFor(explainTakeoverError(error, 'data'))).toMatch(/^do not start etcd on data/);
});
