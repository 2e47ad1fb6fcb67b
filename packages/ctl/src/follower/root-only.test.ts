/** Goal: only a follower's refusal gets the hint that it serves only root. */
import { KvError, type RawClient } from '@kv/client/raw';
import { expect, it } from 'vitest';
import { ExitCode, ExitError } from '../exit.js';
import { explainRootOnly } from './root-only.js';

const denied = { user: 'app', needs: [] };
const DENIED = new KvError('permissionDenied', 'denied', { outcome: 'definite', denied });
const UNKNOWN = new KvError('unrecognized', 'unknown service', { outcome: 'definite' });

it.each([
  ['a follower', () => Promise.reject(DENIED), true],
  ['a member of this store', () => Promise.resolve({}), false],
  ['etcd', () => Promise.reject(UNKNOWN), false],
])('explains a refusal by %s', async (_, call, isFollower) => {
  const error = new ExitError(ExitCode.error, 'permission denied', { cause: DENIED });
  const explained = await explainRootOnly(error, { call } as unknown as RawClient);
  expect(explained.message.includes('only users with the role root')).toBe(isFollower);
  // The usual hint is made from the cause.
  expect(explained.cause).toBe(isFollower ? undefined : DENIED);
});
