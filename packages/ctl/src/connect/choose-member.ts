/** Chooses one of a cluster's endpoints for a command that addresses a single member. */
import type { ByteString } from '@kv/cli';
import { maintenanceService } from '@kv/proto/maintenance';
import { ExitCode, ExitError } from '../exit.js';
import type { Io } from '../io.js';
import { errorText } from './error-text.js';
import type { Configuration } from './session.js';

/** Returns the leader as soon as it responds, and otherwise the member that has applied the most. The caller closes the clients. */
export async function chooseMember(
  { config, connect }: Pick<Configuration, 'config' | 'connect'>,
  io: Io,
): Promise<ByteString> {
  const { promise: leader, resolve: onLeader } = Promise.withResolvers<ByteString>();
  let newest: { readonly endpoint: ByteString; readonly index: bigint } | undefined;
  const failures: ByteString[] = [];
  const ask = async (endpoint: ByteString): Promise<void> => {
    try {
      const client = await connect([endpoint]);
      const status = await client.call(
        maintenanceService.status,
        {},
        { timeoutMs: config.commandTimeoutMs },
      );
      if (status.header?.memberId === status.leader) onLeader(endpoint);
      const index = status.raftAppliedIndex;
      if (!status.isLearner && index >= (newest?.index ?? 0n)) newest = { endpoint, index };
    } catch (error) {
      failures.push(
        `${endpoint}: ${error instanceof ExitError ? error.message : errorText(error)}`,
      );
    }
  };
  const first = await Promise.race([leader, Promise.all(config.endpoints.map(ask))]);
  if (typeof first === 'string') return first;
  if (newest === undefined) {
    throw new ExitError(
      ExitCode.badConnection,
      `no voting member reports its status (${failures.join('; ')})\nHint: \`kvctl doctor\` shows why.`,
    );
  }
  io.stderr(
    `Warning: No leader responds. Using ${newest.endpoint}, which may lack the newest writes.\n`,
  );
  return newest.endpoint;
}
