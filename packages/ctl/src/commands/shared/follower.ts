/** Connects a command to the one follower in `--endpoints`. */
import type { FollowStatusResponse } from '@kv/proto/follow';
import type { Session } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { badArgs, ExitCode, ExitError } from '../../exit.js';
import { askStatus } from '../../follower/ask.js';
import { unsupported } from '../../print/printer.js';
import { noArguments, orFail } from './calls.js';

export interface FollowerSession extends Session {
  readonly status: FollowStatusResponse;
  readonly isJson: boolean;
}

export async function openFollower(
  context: CommandContext,
  command: string,
): Promise<FollowerSession> {
  noArguments(context.args, `${command} command accepts no arguments`);
  const configuration = await context.configure({ logsFailedAttempts: false });
  const { config, printer } = configuration;
  if (printer.format !== 'simple' && printer.format !== 'json') unsupported(printer.format);
  // Each request could otherwise reach another process.
  if (new Set(config.endpoints).size > 1) {
    throw badArgs(`${command} command needs only the follower in --endpoints`);
  }
  const session = { ...configuration, client: await configuration.connect(config.endpoints) };
  const status = await orFail(askStatus(session));
  if (status !== undefined) return { ...session, status, isJson: printer.format === 'json' };
  throw new ExitError(
    ExitCode.error,
    `${config.endpoints[0] ?? ''} is not a follower\nHint: Give the client URL of the process that runs with --follow in --endpoints, and not that of its source.`,
  );
}
