/**
 * What the user's roles allow. The member refuses a whole range if one key of it is forbidden, so the console asks only for the parts that
 * the user may read. This is not a security boundary: the member checks every request.
 */
import type { Client } from '@kv/client/browser';
import { adminOf } from '@kv/client/browser-admin';
import { EVERYTHING, grantsOfUser, hasCode, type Grants } from '@kv/ctl/browser';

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
  return (await isAuthEnabled(client)) ? grantsOfUser(client.raw, user) : EVERYTHING;
}
