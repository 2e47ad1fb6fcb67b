/** `auth`: enables and disables authentication, and shows its status. */
import { KvError } from '@kv/client/raw';
import { AuthRoleAddRequest, AuthUserGrantRoleRequest, authService } from '@kv/proto/auth';
import { findWireErrorKey } from '@kv/proto/errors';
import type { CommandContext } from '../context.js';
import { ExitCode } from '../exit.js';
import { unlessEmpty } from '../print/json-value.js';
import { sentenceReport } from '../print/reports.js';
import { ask, noArguments, orFail } from './shared/calls.js';

const ROOT = 'root';

/** `auth enable`: from now on, requests need a user. If the user `root` lacks the role `root`, this grants it. */
export async function enable(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'auth enable command does not accept any arguments');
  const { client, config } = await context.open();
  const settings = { timeoutMs: config.commandTimeoutMs };
  const enable = async (): Promise<void> => {
    await client.call(authService.authEnable, {}, settings);
  };
  const makeRole = async (): Promise<void> => {
    const grant = AuthUserGrantRoleRequest.create({ user: ROOT, role: ROOT });
    await client.call(authService.roleAdd, AuthRoleAddRequest.create({ name: ROOT }), settings);
    await client.call(authService.userGrantRole, grant, settings);
  };
  await orFail(
    enable().catch(async (error: unknown) => {
      if (!lacksRole(error)) throw error;
      await makeRole();
      await enable();
    }),
  );
  context.io.stdout('Authentication Enabled\n');
  return ExitCode.success;
}

function lacksRole(error: unknown): boolean {
  return error instanceof KvError && findWireErrorKey(error.details) === 'rootRoleNotGranted';
}

/** `auth disable`: requests no longer need a user. */
export async function disable(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'auth disable command does not accept any arguments');
  const session = await context.open();
  await ask(session, authService.authDisable, {});
  context.io.stdout('Authentication Disabled\n');
  return ExitCode.success;
}

/** `auth status`: whether authentication is enabled, and the revision of the auth store. */
export async function status(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'auth status command does not accept any arguments');
  const session = await context.open();
  const answer = await ask(session, authService.authStatus, {});
  const { enabled, authRevision } = answer;
  session.printer.report(
    sentenceReport(
      authService.authStatus,
      answer,
      `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}`,
      unlessEmpty('enabled', enabled),
      unlessEmpty('authRevision', authRevision),
    ),
  );
  return ExitCode.success;
}
