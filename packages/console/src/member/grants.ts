/**
 * What the user's roles allow. The member refuses a whole range if one key of it is forbidden, so the console asks only for the parts that
 * the user may read. This is not a security boundary: the member checks every request.
 */
import type { Client } from '@kv/client/browser';
import { adminOf } from '@kv/client/browser-admin';
import { hasCode, type Span } from '@kv/ctl/browser';
import { authService, Permission_Type } from '@kv/proto/auth';
import { fromBytes } from '../data/bytes.js';
import { ALL_KEYS, spanOfKey, union } from '../data/spans.js';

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

export async function permissionsOf(client: Client, role: string): Promise<readonly Permission[]> {
  if (role === 'root') return [{ span: ALL_KEYS, reads: true, writes: true }];
  try {
    const { perm } = await client.raw.call(authService.roleGet, { role });
    return perm.map(({ key, rangeEnd, permType }) => {
      const [start, end] = [fromBytes(key), fromBytes(rangeEnd)];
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

/** etcd 3.5 tells this only to root. A refusal is an answer too, because nothing is refused while authentication is off. */
export async function isAuthEnabled(client: Client, signal?: AbortSignal): Promise<boolean> {
  try {
    return (await adminOf(client).auth.status(signal && { signal })).isEnabled;
  } catch (error) {
    if (hasCode(error, 'permissionDenied')) return true;
    throw error;
  }
}

export async function grantsOf(client: Client, user: string): Promise<Grants> {
  const { auth } = adminOf(client);
  if (!(await isAuthEnabled(client))) return EVERYTHING;
  const roles = await auth.users.get(user);
  if (roles.includes('root')) return EVERYTHING;
  const all = (await Promise.all(roles.map((role) => permissionsOf(client, role)))).flat();
  return {
    isRoot: false,
    readable: union(all.filter(({ reads }) => reads).map(({ span }) => span)),
    writable: union(all.filter(({ writes }) => writes).map(({ span }) => span)),
  };
}
