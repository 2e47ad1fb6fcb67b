/** The entry of `console` in the table of commands. */
import type { CommandEntry } from '../context.js';
import { bool, int, UTILITY } from './table-parts.js';

export const consoleCommand: CommandEntry = {
  use: 'console [options]',
  short: 'Serves the web console on this machine, for any cluster that kvctl can reach',
  long: 'Serves the web console on 127.0.0.1 until you interrupt it, and prints its address. The address works once, and only the browser that opens it can use the console.\n\nThe console uses the endpoints, the certificate and the user of this command. The members need no flag for it, and may be etcd 3.5 to 3.7.',
  group: UTILITY,
  flags: [
    bool('cluster', 'Use all members of the cluster, not only those in --endpoints'),
    int('port', 'The port on 127.0.0.1 (default: any free port)'),
  ],
  load: async () => (await import('./console.js')).webConsole,
};
