/** Reads which keys a user's roles cover, so that `ls` and the console can ask for only those. A user may read its own roles. */
import type { CallSettings, RawClient } from '@kv/client/raw';
import { authService, Permission_Type } from '@kv/proto/auth';
import { toByteString } from '@kv/wire';
import { ALL_KEYS, spanOfKey, union, type Span } from '@kv/wire/spans';
import { hasCode } from './rpc-store.js';

export interface Grants {
  /** True for the role `root`, and for everyone while authentication is off. */
  readonly isRoot: boolean;
  readonly readable: readonly Span[];
  readonly writable: readonly Span[];
}

export interface Permission {
  readonly span: Span;
  readonly reads: boolean;
  readonly writes: boolean;
}

export const EVERYTHING: Grants = { isRoot: true, readable: [ALL_KEYS], writable: [ALL_KEYS] };

export async function permissionsOf(
  client: RawClient,
  role: string,
  settings: CallSettings = {},
): Promise<readonly Permission[]> {
  if (role === 'root') return [{ span: ALL_KEYS, reads: true, writes: true }];
  try {
    const { perm } = await client.call(authService.roleGet, { role }, settings);
    return perm.map(({ key, rangeEnd, permType }) => {
      const [start, end] = [toByteString(key), toByteString(rangeEnd)];
      // No key is empty, so a range from the zero byte starts at the first key.
      const range = { start: start === '\0' ? '' : start, end: end === '\0' ? undefined : end };
      return {
        span: end === '' ? spanOfKey(start) : range,
        reads: permType !== Permission_Type.WRITE,
        writes: permType !== Permission_Type.READ,
      };
    });
  } catch (error) {
    if (hasCode(error, 'roleNotFound')) return [];
    throw error;
  }
}

export async function grantsOfUser(
  client: RawClient,
  name: string,
  settings: CallSettings = {},
): Promise<Grants> {
  const { roles } = await client.call(authService.userGet, { name }, settings);
  if (roles.includes('root')) return EVERYTHING;
  const all = (
    await Promise.all(roles.map((role) => permissionsOf(client, role, settings)))
  ).flat();
  return {
    isRoot: false,
    readable: union(all.filter(({ reads }) => reads).map(({ span }) => span)),
    writable: union(all.filter(({ writes }) => writes).map(({ span }) => span)),
  };
}
