/** `user`: passwords and roles of users. */
import { fromText, toText, type ByteString, type FlagSet } from '@kv/cli';
import {
  AuthRoleGetRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGetRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  authService,
} from '@kv/proto/auth';
import { changePasswordWithReport, REPORT_UNUSED_PASSWORD } from '@kv/proto/unused-password';
import { askPassword } from '../connect/config.js';
import { isCausedBy } from '../connect/error-text.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import type { Io } from '../io.js';
import { unlessEmpty } from '../print/json-value.js';
import { listReport, sentenceReport } from '../print/reports.js';
import { withoutControls } from '../print/words.js';
import { roleReport } from './role.js';
import {
  explicitTimeoutMs,
  noArguments,
  oneArgument,
  orFail,
  twoArguments,
} from './shared/calls.js';
import { change, reportedChange } from './shared/change.js';

interface NewUser {
  readonly name: ByteString;
  readonly password: ByteString;
  readonly noPassword: boolean;
}

/** `user add`: creates a user, with or without a password. */
export async function add(context: CommandContext): Promise<ExitCode> {
  const { args, flags, io } = context;
  const argument = oneArgument(args, 'user add command requires user name as its argument');
  const { name, password, noPassword } = newUser(argument, flags, io);
  const request = AuthUserAddRequest.create({
    name: toText(name),
    password: toText(password),
    options: { noPassword },
  });
  try {
    return await change(context, authService.userAdd, request, `User ${name} created`);
  } catch (error) {
    // The server uses the same message for a caller that has not logged in, whose hint would be wrong here.
    const isOfRequest = name === '' && error instanceof ExitError && isCausedBy(error, 'userEmpty');
    throw isOfRequest ? new ExitError(error.code, error.message) : error;
  }
}

/**
 * Looks for the password in etcdctl's order: `--no-password`, the flag, the part after a colon, a prompt, and standard
 * input.
 */
function newUser(argument: ByteString, flags: FlagSet, io: Io): NewUser {
  const user = (name: ByteString, password: ByteString): NewUser => ({
    name,
    password,
    noPassword: false,
  });
  if (flags.bool('no-password')) return { name: argument, password: '', noPassword: true };
  const fromFlag = flags.string('new-user-password');
  if (fromFlag !== '') return user(argument, fromFlag);
  const colon = argument.indexOf(':');
  if (colon === 0) throw badArgs('empty user name is not allowed');
  if (colon > 0) return user(argument.slice(0, colon), argument.slice(colon + 1));
  if (flags.bool('interactive')) return user(argument, askNewPassword(io, argument));
  return user(argument, readPasswordWord(io));
}

/** `user delete`: deletes a user. */
export async function remove(context: CommandContext): Promise<ExitCode> {
  const name = oneArgument(context.args, 'user delete command requires user name as its argument');
  const request = AuthUserDeleteRequest.create({ name: toText(name) });
  return change(context, authService.userDelete, request, `User ${name} deleted`);
}

/** `user get`: the roles of a user and, with `--detail`, their permissions. */
export async function get(context: CommandContext): Promise<ExitCode> {
  const { args, flags, io } = context;
  const name = oneArgument(args, 'user get command requires user name as its argument');
  const { client, config, printer } = await context.open();
  const settings = { timeoutMs: explicitTimeoutMs(flags, config) };
  const request = AuthUserGetRequest.create({ name: toText(name) });
  const answer = await orFail(client.call(authService.userGet, request, settings));
  const roles = answer.roles.map(fromText);
  if (!flags.bool('detail')) {
    const text = `User: ${withoutControls(name)}\nRoles:${roles.map((role) => ` ${withoutControls(role)}`).join('')}`;
    printer.report(sentenceReport(authService.userGet, answer, text, unlessEmpty('roles', roles)));
    return ExitCode.success;
  }
  // These lines are the same in every format.
  io.stdout(`User: ${withoutControls(name)}\n`);
  for (const role of answer.roles) {
    io.stdout('\n');
    const call = client.call(authService.roleGet, AuthRoleGetRequest.create({ role }), settings);
    printer.report(roleReport(fromText(role), await orFail(call)));
  }
  return ExitCode.success;
}

/** `user list`: the names of all users. */
export async function list(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'user list command requires no arguments');
  const { client, config, printer } = await context.open();
  const method = authService.userList;
  const request = {};
  const settings = { timeoutMs: explicitTimeoutMs(context.flags, config) };
  const answer = await orFail(client.call(method, request, settings));
  printer.report(listReport(method, answer, 'users', answer.users.map(fromText)));
  return ExitCode.success;
}

/** `user passwd`: changes a user's password. */
export async function passwd(context: CommandContext): Promise<ExitCode> {
  const { args, flags, io } = context;
  const name = oneArgument(args, 'user passwd command requires user name as its argument');
  const password = flags.bool('interactive') ? askNewPassword(io, name) : readPasswordWord(io);
  const request = AuthUserChangePasswordRequest.create({
    name: toText(name),
    password: toText(password),
  });
  const { isUnused } = await reportedChange(
    context,
    changePasswordWithReport,
    request,
    'Password updated',
    [[REPORT_UNUSED_PASSWORD, 'true']],
  );
  if (isUnused) {
    io.stderr(
      `Warning: user ${name} was created without a password, and still logs in only with a certificate. For a login with a password, ` +
        'create another user with `kvctl user add`, and grant it the same roles.\n',
    );
  }
  return ExitCode.success;
}

/** `user grant-role`: gives a role to a user. */
export async function grantRole(context: CommandContext): Promise<ExitCode> {
  const [user, role] = twoArguments(
    context.args,
    'user grant command requires user name and role name as its argument',
  );
  const request = AuthUserGrantRoleRequest.create({ user: toText(user), role: toText(role) });
  return change(
    context,
    authService.userGrantRole,
    request,
    `Role ${role} is granted to user ${user}`,
  );
}

/** `user revoke-role`: takes a role away from a user. */
export async function revokeRole(context: CommandContext): Promise<ExitCode> {
  const [user, role] = twoArguments(
    context.args,
    'user revoke-role requires user name and role name as its argument',
  );
  const request = AuthUserRevokeRoleRequest.create({ name: toText(user), role: toText(role) });
  return change(
    context,
    authService.userRevokeRole,
    request,
    `Role ${role} is revoked from user ${user}`,
  );
}

/** Throws `ExitError` when it is empty, or differs the second time. */
function askNewPassword(io: Io, user: ByteString): ByteString {
  const password = askPassword(io, `Password of ${user}: `);
  if (password === '') throw badArgs('empty password');
  const again = askPassword(io, `Type password of ${user} again for confirmation: `);
  if (password !== again) throw badArgs('given passwords are different');
  return password;
}

/** Reads the first word of the first line, as etcdctl's Scanf does. A password with spaces is therefore truncated. */
function readPasswordWord(io: Io): ByteString {
  return /^[ \t\r]*([^ \t\r\n]*)/.exec(io.readLine())?.[1] ?? '';
}
