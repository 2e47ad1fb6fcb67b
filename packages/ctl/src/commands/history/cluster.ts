/** Connects the commands for history and undo to a cluster. */
import { fromBytes, toBytes } from '@kv/cli';
import type { Session } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { RpcStore } from '../../rpc-store.js';

export { hasCode } from '../../rpc-store.js';

/** Like `context.open`, without a warning for each refused request. Refusals are how limits and permissions are found out here. */
export async function openQuietly(context: CommandContext): Promise<Session> {
  const configuration = await context.configure({ logsFailedAttempts: false });
  return { ...configuration, client: await configuration.connect(configuration.config.endpoints) };
}

export class Cluster extends RpcStore {
  constructor({ client, config }: Session) {
    // `--command-timeout` limits each request, not the whole command.
    const settings = { timeoutMs: config.commandTimeoutMs };
    super({ client, settings, requestBytesMax: config.requestBytesMax, toBytes, fromBytes });
  }
}
