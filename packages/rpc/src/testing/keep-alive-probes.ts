/** Whether the system probes a connection on which nothing is said, as `ss -o` shows it. */
import { existsSync, readFileSync } from 'node:fs';

const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];

/** Of the socket of this machine with these ports, its own first. */
export function hasKeepAlive(localPort: number, remotePort: number): boolean {
  const rows = TABLES.filter((path) => existsSync(path)).map((path) => readFileSync(path, 'utf8'));
  return rows
    .join('')
    .split('\n')
    .some((row) => {
      // Number, addresses with ports, state, queues, and a timer: 02 is that of the probes.
      const [, local, remote, , , timer] = row.trim().split(/\s+/);
      const isIt = portOf(local) === localPort && portOf(remote) === remotePort;
      return isIt && timer?.startsWith('02:') === true;
    });
}

function portOf(address: string | undefined): number {
  return Number.parseInt(address?.split(':')[1] ?? '', 16);
}
