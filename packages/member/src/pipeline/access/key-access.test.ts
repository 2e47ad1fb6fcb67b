/** Tests that a read which has waited while users changed is authorized with its user's current permissions. */
import type { AuthState, KeyRange } from '@kv/auth';
import { expect, it } from 'vitest';
import { metadataOf } from '../../testing/fake-calls.js';
import type { AccessView } from './access.js';
import type { Identifiable } from '../caller.js';
import type { Identity } from './identities.js';
import { KeyAccess } from './key-access.js';

const REVISION = 5;
const range: KeyRange = { type: 'all' };

/**
 * Authorizes a read whose caller was identified before a change of users. Returns the refusal, if any, and the caller's
 * identity afterwards.
 */
function read(now: Identity | undefined): readonly [problem: unknown, caller: unknown] {
  const auth: Pick<AuthState, 'isEnabled' | 'revision' | 'may' | 'isAdmin' | 'findUser'> = {
    isEnabled: true,
    revision: REVISION,
    may: (user) => user === 'ann',
    isAdmin: () => false,
    findUser: () => undefined,
  };
  const view: AccessView = { auth, lessor: { has: () => false, unsortedKeys: () => [] } };
  const access = new KeyAccess(view, { known: () => now });
  const caller = { user: 'ann', authRevision: REVISION - 1 };
  const call: Identifiable = { metadata: metadataOf(), peer: { address: 'test' }, caller };
  return [access.range(call, range), call.caller];
}

it.each([
  ['is allowed what it still may', { user: 'ann', authRevision: REVISION }, undefined],
  ['is denied what it no longer may', { user: 'bob', authRevision: REVISION }, 'permissionDenied'],
  [
    'is refused with a signed token, which stays old',
    { user: 'ann', authRevision: 4 },
    'authOldRevision',
  ],
  ['is refused once its token has ended', 'invalidAuthToken', 'invalidAuthToken'],
  ['is refused where nothing is known of its token', undefined, 'authOldRevision'],
] as const)('a caller %s', (_, now, problem) => {
  const [told, caller] = read(now);
  expect(told).toBe(problem);
  if (typeof now === 'object') expect(caller).toEqual(now);
});
