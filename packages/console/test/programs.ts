/** The programs under test. `KV_RELEASE` takes them from another checkout, in which the daemon, kvctl and the console are built. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const checkout = process.env['KV_RELEASE'] ?? fileURLToPath(new URL('../../..', import.meta.url));

export const OURS = join(checkout, 'apps/etcd/dist/main.js');
export const KVCTL = join(checkout, 'apps/etcdctl/dist/main.js');
