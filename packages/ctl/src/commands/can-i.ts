/**
 * `auth can-i`, which etcdctl lacks: whether a user's roles grant an access. It fetches the user and its roles, and
 * decides in the client.
 */
import {
  PermissionType,
  ROOT,
  UserPermissions,
  type Access,
  type AuthRole,
  type Key,
  type KeyRange,
} from '@kv/auth';
import { fromBytes, fromText, toText, type ByteString } from '@kv/cli';
import { KvError, type CallSettings, type RawClient } from '@kv/client/raw';
import { AuthRoleGetRequest, AuthUserGetRequest, authService } from '@kv/proto/auth';
import { askPassword } from '../connect/config.js';
import type { Configuration } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import * as shapes from '../print/json-shapes.js';
import { unsupported } from '../print/printer.js';
import type { Report } from '../print/reports.js';
import { permissionJson } from './role.js';
import { orFail } from './shared/calls.js';
import { grantCommands, permissionWords } from './shared/permission-words.js';
import { OPEN_END, range, rangeOfFlags, type Range } from './shared/range.js';

const ACCESS_OF: ReadonlyMap<ByteString, Access> = new Map([
  ['get', 'read'],
  ['watch', 'read'],
  ['put', 'write'],
  ['del', 'write'],
  ['delete', 'write'],
]);

/** Prints `yes` or `no`, with exit code 0 or 1. It evaluates the permissions even if authentication is disabled. */
export async function canI(context: CommandContext): Promise<ExitCode> {
  const { args, flags } = context;
  const [verb, key, end] = args;
  if (verb === undefined || key === undefined || args.length > 3) {
    throw badArgs('auth can-i command requires get, put, delete or watch, and key [range_end]');
  }
  const access = ACCESS_OF.get(verb);
  if (access === undefined) throw badArgs(`unknown action: ${verb} (get, put, delete or watch)`);
  const asked = rangeOfFlags(flags, key, end);
  const configuration = await context.configure({ asksPassword: false });
  const user = flags.string('as') || (configuration.config.auth?.user ?? '');
  if (user === '') throw badArgs('auth can-i command needs a user: give --user, or --as');
  const permissions = await orFail(permissionsOf(user, configuration, context));
  const answer = permissions.explain(access, keyRangeOf(asked));
  if (answer.allowed) {
    const roles = answer.roles.map(fromText);
    const text = `yes: granted by role ${roles.join(', ')}`;
    configuration.printer.report(report(text, ['allowed', true], ['roles', roles]));
    return ExitCode.success;
  }
  const missing = answer.missing.map((keys) => ({ access, ...wireRangeOf(keys) }));
  const what = missing.map((keys) => permissionWords(access, keys)).join(', ');
  const text = `no: no role of ${user} grants ${what}`;
  const json = missing.map((keys) => permissionJson({ ...keys, permType: PermissionType[access] }));
  configuration.printer.report(report(text, ['allowed', false], ['missing', json]));
  // Use the range as the user gave it, because the part without permission may begin at a key that cannot be typed.
  const command = grantCommands([{ ...asked, access }]);
  context.io.stderr(`Hint: root can grant it to a role of the user: ${command}.\n`);
  return ExitCode.error;
}

function report(sentence: ByteString, ...members: shapes.Members): Report {
  return {
    header: undefined,
    text: `${sentence}\n`,
    json: () => shapes.object(...members),
    bytes: () => unsupported('protobuf'),
  };
}

/** What all roles of the user grant together. */
async function permissionsOf(
  user: ByteString,
  configuration: Configuration,
  { io }: CommandContext,
): Promise<UserPermissions> {
  const settings = { timeoutMs: configuration.config.commandTimeoutMs };
  const name = toText(user);
  const ask = async (client: RawClient): Promise<UserPermissions> => {
    const request = AuthUserGetRequest.create({ name });
    const { roles: names } = await client.call(authService.userGet, request, settings);
    // The role `root` may do everything, and need not exist.
    const known = names.includes(ROOT) ? [] : names;
    const roles = await Promise.all(known.map((role) => roleOf(client, role, settings)));
    return new UserPermissions(
      { name, passwordHash: new Uint8Array(0), roles: names, noPassword: false },
      roles,
    );
  };
  const { config, connect } = configuration;
  const client = await connect(config.endpoints);
  try {
    return await ask(client);
  } catch (error) {
    const { auth } = config;
    const isAsked = error instanceof KvError && error.code === 'userEmpty';
    if (!isAsked || auth === undefined || auth.password !== '') throw error;
    const password = askPassword(io, 'Password: ');
    return ask(await connect(config.endpoints, { ...config, auth: { ...auth, password } }));
  }
}

async function roleOf(client: RawClient, name: string, settings: CallSettings): Promise<AuthRole> {
  const request = AuthRoleGetRequest.create({ role: name });
  const { perm } = await client.call(authService.roleGet, request, settings);
  const permissions = perm.map(({ permType, key, rangeEnd }) => ({
    type: permType,
    key: keyOf(fromBytes(key)),
    rangeEnd: keyOf(fromBytes(rangeEnd)),
  }));
  return { name, permissions };
}

function keyOf(bytes: ByteString): Key {
  return bytes as Key;
}

function keyRangeOf({ key, rangeEnd }: Range): KeyRange {
  const start = keyOf(fromBytes(key));
  const end = keyOf(fromBytes(rangeEnd));
  if (end === '') return { type: 'single', key: start };
  if (end !== OPEN_END) return { type: 'range', start, end };
  return start <= OPEN_END ? { type: 'all' } : { type: 'from', start };
}

function wireRangeOf(keys: KeyRange): Range {
  switch (keys.type) {
    case 'single':
      return range(keys.key, '');
    case 'range':
      return range(keys.start, keys.end);
    case 'from':
      return range(keys.start, OPEN_END);
    case 'all':
      return range(OPEN_END, OPEN_END);
  }
}
