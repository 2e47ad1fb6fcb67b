/** Says why nothing happens: commands without a time limit wait for a connection for ever, and etcdctl does so in silence. */
import { fromText } from '@kv/cli';
import type { KvError, RawClient } from '@kv/client/raw';
import type { Io } from './io.js';

/** What two looks in a row find is told: after more than the 5 s in which a call with a time limit ends, and tells it itself. */
const LOOK_MS = 3_000;

/** A line for each time that the connection is missing. Keeps no process alive; ends with the client. */
export function explainWaiting(
  client: Pick<RawClient, 'isClosed' | 'problem' | 'firstContact'>,
  io: Io,
): void {
  let looks = 0;
  const timer = setInterval(() => {
    if (client.isClosed) {
      clearInterval(timer);
      return;
    }
    const { cause } = client.problem;
    looks = cause === undefined ? 0 : looks + 1;
    if (cause !== undefined && looks === 2) void tell(cause, io);
  }, LOOK_MS);
  timer.unref();
  // For what has no name, as where a port takes connections and ends them.
  client.firstContact.onMissing = (text) => {
    if (looks < 2) io.stderr(`Hint: ${fromText(text)}\n`);
  };
}

async function tell(cause: KvError, io: Io): Promise<void> {
  const { remedyOf } = await import('./remedy.js');
  const remedy = remedyOf(cause);
  if (remedy !== undefined) io.stderr(`Hint: still waiting for a connection. ${remedy}\n`);
}
