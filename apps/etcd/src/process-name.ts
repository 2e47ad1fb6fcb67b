/** Names the process `etcd`, so that `pidof etcd`, `pgrep -x etcd` and `pgrep -f ^etcd` find it, whichever launcher started Node. */
import { system } from '@kv/base/system';

const NAME = 'etcd';

export function nameProcess(): void {
  // The title replaces the command line. It keeps the arguments, because operators tell members apart by them in `ps`.
  process.title = [NAME, ...process.argv.slice(2)].join(' ');
  if (!system.hasLinuxInterfaces) return;
  try {
    // Node has also made the first 15 bytes of the title the name of the process.
    process.getBuiltinModule('node:fs').writeFileSync('/proc/self/comm', NAME);
  } catch {
    // Without a writable /proc, the title is the only way to set the name.
    process.title = NAME;
  }
}
