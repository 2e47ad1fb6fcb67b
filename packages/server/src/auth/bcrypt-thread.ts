/** Internal entry point. The worker thread that computes bcrypt hashes, one at a time. `password-hasher.ts` starts it. */
import { hashOf, matches, SALT_BYTES } from '@kv/member/bcrypt';
import { serveRequests } from '@kv/threads/worker';

/** With `cost`, the reply is a new hash of the password. With `hash`, the reply is whether the password matches that hash. */
export type BcryptTask =
  | { readonly password: Uint8Array; readonly cost: number; readonly salt?: Uint8Array }
  | { readonly password: Uint8Array; readonly hash: Uint8Array };

serveRequests((task: BcryptTask): string | boolean => {
  if ('hash' in task) return matches(task.password, Buffer.from(task.hash).toString());
  const salt = task.salt ?? crypto.getRandomValues(new Uint8Array(SALT_BYTES));
  return hashOf(task.password, task.cost, salt);
});
