/** The supervisor that `--background` leaves behind on a server without systemd. */
import { errorOf } from '@kv/base';
import { runInForeground, thisServer } from '../server.js';

const print = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

await runInForeground(thisServer(true), print, print, () => {
  process.send?.('listening');
}).catch((error: unknown) => {
  print(`Error: ${errorOf(error).message}`);
  process.exitCode = 1;
});
