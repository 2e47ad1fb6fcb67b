/** The programs under test. `KV_RELEASE` takes them from another checkout, in which the daemon, kvctl and the console are built. */
import { join, relative } from 'node:path';
import { DAEMON, KVCTL as CURRENT_KVCTL, ROOT } from '@kv/harness';

const checkout = process.env['KV_RELEASE'] ?? ROOT;

export const OURS = join(checkout, relative(ROOT, DAEMON));
export const KVCTL = join(checkout, relative(ROOT, CURRENT_KVCTL));
