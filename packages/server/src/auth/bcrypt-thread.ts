/** The worker thread that computes bcrypt hashes, one at a time. `password-hasher.ts` starts it. */
import { serveRequests } from '@kv/threads/worker';
import { hashSync, verifySync } from '@node-rs/bcrypt';

/** With `cost`, the reply is a new hash of the password. With `hash`, the reply is whether the password matches that hash. */
export type BcryptTask =
  | { readonly password: Uint8Array; readonly cost: number }
  | { readonly password: Uint8Array; readonly hash: Uint8Array };

serveRequests((task: BcryptTask): string | boolean => {
  if ('hash' in task) return verifySync(task.password, Buffer.from(task.hash).toString());
  // etcd's bcrypt library writes version 2a. The versions differ only in their label.
  return hashSync(task.password, task.cost).replace(/^\$2.\$/, () => '$2a$');
});
