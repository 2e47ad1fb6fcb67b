/** Connects the commands for history and undo to a cluster. */
import { fromBytes, toBytes } from '@kv/cli';
import type { Session } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { askStatus, staleWarning } from '../../follower/ask.js';
import type { Io } from '../../io.js';
import { hasCode, RpcStore } from '../../rpc-store.js';

export { hasCode };

const ANY_KEY = 'health';

/** Like `context.open`, without a warning for each refused request. Refusals are how limits and permissions are found out here. */
export async function openQuietly(context: CommandContext): Promise<Session> {
  const configuration = await context.configure({ logsFailedAttempts: false });
  return { ...configuration, client: await configuration.connect(configuration.config.endpoints) };
}

export class Cluster extends RpcStore {
  constructor({ client, config }: Session, isSerializable = false) {
    // `--command-timeout` limits each request, not the whole command.
    const settings = { timeoutMs: config.commandTimeoutMs };
    const { requestBytesMax } = config;
    super({ client, settings, requestBytesMax, isSerializable, toBytes, fromBytes });
  }
}

/**
 * Returns the cluster for a command that only reads. A follower is read locally, so that the command works while the source is down and
 * sends it no request for each page. One linearizable read comes first, so that the command sees all earlier writes if the source is up.
 */
export async function readOnlyCluster(session: Session, io: Io): Promise<Cluster> {
  // A member that refuses this request is no follower to this user, and the command's own reads report any other failure.
  const status = await askStatus(session).catch((error: unknown) => {
    if (hasCode(error, 'deadline')) throw error;
  });
  if (status === undefined || status.state === 'promoted') return new Cluster(session);
  const confirm = (): Promise<boolean> =>
    new Cluster(session).head(ANY_KEY).then(
      () => true,
      () => false,
    );
  if (status.state !== 'following' || !(await confirm())) io.stderr(staleWarning(status));
  return new Cluster(session, true);
}
