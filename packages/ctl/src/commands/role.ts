/** `role`: manages roles, and the keys that they may read and write. */
import {
  fromBytes,
  fromText,
  quote,
  toBytes,
  toText,
  type ByteString,
  type FlagSet,
} from '@kv/cli';
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGetRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  Permission_Type,
  authService,
  type AuthRoleGetResponse,
  type Permission,
} from '@kv/proto/auth';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import * as shapes from '../print/json-shapes.js';
import { unlessEmpty, type Json } from '../print/json-value.js';
import { listReport, type Report } from '../print/reports.js';
import { withoutControls } from '../print/words.js';
import { explicitTimeoutMs, noArguments, oneArgument, orFail } from './shared/calls.js';
import { change } from './shared/change.js';
import { OPEN_END, prefixEnd } from './shared/range.js';

/** `role add`: creates a role without permissions. */
export async function add(context: CommandContext): Promise<ExitCode> {
  const role = oneArgument(context.args, 'role add command requires role name as its argument');
  const request = AuthRoleAddRequest.create({ name: toText(role) });
  return change(context, authService.roleAdd, request, `Role ${role} created`);
}

/** `role delete`: deletes a role, and takes it away from all users. */
export async function remove(context: CommandContext): Promise<ExitCode> {
  const role = oneArgument(context.args, 'role delete command requires role name as its argument');
  const request = AuthRoleDeleteRequest.create({ role: toText(role) });
  return change(context, authService.roleDelete, request, `Role ${role} deleted`);
}

/** `role get`: the permissions of a role. */
export async function get(context: CommandContext): Promise<ExitCode> {
  const role = oneArgument(context.args, 'role get command requires role name as its argument');
  const { client, config, printer } = await context.open();
  const method = authService.roleGet;
  const request = AuthRoleGetRequest.create({ role: toText(role) });
  const settings = { timeoutMs: explicitTimeoutMs(context.flags, config) };
  const answer = await orFail(client.call(method, request, settings));
  printer.report(roleReport(role, answer));
  return ExitCode.success;
}

/** `role list`: the names of all roles. */
export async function list(context: CommandContext): Promise<ExitCode> {
  noArguments(context.args, 'role list command requires no arguments');
  const { client, config, printer } = await context.open();
  const method = authService.roleList;
  const request = {};
  const settings = { timeoutMs: explicitTimeoutMs(context.flags, config) };
  const answer = await orFail(client.call(method, request, settings));
  const names = answer.roles.map(fromText);
  const fields = `"Roles" :${names.map((name) => ` ${quote(name)}`).join('')}\n`;
  printer.report(listReport(method, answer, 'roles', names, fields));
  return ExitCode.success;
}

const TYPES: ReadonlyMap<string, Permission_Type> = new Map([
  ['READ', Permission_Type.READ],
  ['WRITE', Permission_Type.WRITE],
  ['READWRITE', Permission_Type.READWRITE],
]);

/** `role grant-permission`: allows a role to read or write keys. */
export async function grantPermission(context: CommandContext): Promise<ExitCode> {
  const { args, flags } = context;
  const [role, typeName, keyText, endText] = args;
  if (role === undefined || typeName === undefined || keyText === undefined) {
    throw badArgs(
      'role grant command requires role name, permission type, and key [endkey] as its argument',
    );
  }
  const permType = permissionType(typeName);
  const { key, end } = permissionRange(flags, keyText, endText);
  const request = AuthRoleGrantPermissionRequest.create({
    name: toText(role),
    perm: { permType, key: toBytes(key), rangeEnd: toBytes(end) },
  });
  return change(context, authService.roleGrantPermission, request, `Role ${role} updated`);
}

function permissionType(name: ByteString): Permission_Type {
  const type = TYPES.get(name.toUpperCase());
  if (type === undefined) throw badArgs(`invalid permission type: ${name}`);
  return type;
}

/** `role revoke-permission`: revokes a permission, whose keys must be named exactly as they were granted. */
export async function revokePermission(context: CommandContext): Promise<ExitCode> {
  const { args, flags } = context;
  const [role, keyText, endText] = args;
  if (role === undefined || keyText === undefined) {
    throw badArgs(
      'role revoke-permission command requires role name and key [endkey] as its argument',
    );
  }
  const { key, end } = permissionRange(flags, keyText, endText);
  const request = AuthRoleRevokePermissionRequest.create({
    role: toText(role),
    key: toBytes(key),
    rangeEnd: toBytes(end),
  });
  const what = `Permission of ${rangeName(keyText, end)} is revoked from role ${role}`;
  return change(context, authService.roleRevokePermission, request, what);
}

/** The key as it was typed. */
function rangeName(key: ByteString, end: ByteString): ByteString {
  if (end === '') return `key ${key}`;
  return end === OPEN_END ? `range [${key}, <open ended>` : `range [${key}, ${end})`;
}

/**
 * The keys of a permission, from the arguments, `--prefix` and `--from-key` of `role grant-permission` and
 * `revoke-permission`.
 */
interface PermissionRange {
  readonly key: ByteString;
  /** Empty for the key alone. */
  readonly end: ByteString;
}

/** Throws `ExitError`. As in etcdctl, the end is ignored if the key is empty. */
function permissionRange(
  flags: FlagSet,
  key: ByteString,
  end: ByteString | undefined,
): PermissionRange {
  const prefix = flags.bool('prefix');
  const fromKey = flags.bool('from-key');
  if (key !== '' && end !== undefined) {
    if (prefix) throw badArgs('unexpected endkey argument with --prefix flag');
    if (fromKey) throw badArgs('unexpected endkey argument with --from-key flag');
    return { key, end };
  }
  if (prefix && fromKey) throw badArgs('--from-key and --prefix flags are mutually exclusive');
  // Keys cannot be empty, so the lowest one is a zero byte.
  if (key === '') return { key: OPEN_END, end: prefix || fromKey ? OPEN_END : '' };
  return { key, end: prefix ? prefixEnd(key) : fromKey ? OPEN_END : '' };
}

/** A role's rights in every format. */
const EVERYTHING = `\t[, <open ended>\n`;

export function roleReport(role: ByteString, answer: AuthRoleGetResponse): Report {
  return {
    header: answer.header,
    text: roleText(role, answer),
    json: () =>
      shapes.object(
        shapes.header(answer.header),
        unlessEmpty('perm', answer.perm.map(permissionJson)),
      ),
    fields: answer.perm.map(permissionFields).join(''),
    bytes: () => authService.roleGet.response.encode(answer),
  };
}

/** The role `root` may do everything without any permission being granted. */
function roleText(role: ByteString, { perm }: AuthRoleGetResponse): ByteString {
  const isRoot = role === 'root' && perm.length === 0;
  const lines = (only: Permission_Type): ByteString =>
    isRoot
      ? EVERYTHING
      : perm
          .filter(({ permType }) => permType === only || permType === Permission_Type.READWRITE)
          .map((permission) => `\t${shownKeys(rangeText(permission))}\n`)
          .join('');
  const read = lines(Permission_Type.READ);
  return `Role ${withoutControls(role)}\nKV Read:\n${read}KV Write:\n${lines(Permission_Type.WRITE)}`;
}

/** A line break in a key prints as in etcdctl. It cannot hide or overwrite anything. */
const shownKeys = (text: ByteString): ByteString =>
  text.split('\n').map(withoutControls).join('\n');

function rangeText(permission: Permission): ByteString {
  const key = fromBytes(permission.key);
  const end = fromBytes(permission.rangeEnd);
  if (end === '') return key;
  const range = end === OPEN_END ? `[${key}, <open ended>` : `[${key}, ${end})`;
  return key !== '' && prefixEnd(key) === end ? `${range} (prefix ${key})` : range;
}

const TYPE_NAMES: readonly string[] = ['READ', 'WRITE', 'READWRITE'];

/** Two blanks before the type, as etcdctl has them. */
function permissionFields({ permType, key, rangeEnd }: Permission): ByteString {
  return (
    `"PermType" :  ${TYPE_NAMES[permType] ?? String(permType)}\n` +
    `"Key" : ${quote(fromBytes(key))}\n"RangeEnd" : ${quote(fromBytes(rangeEnd))}\n`
  );
}

export function permissionJson({ permType, key, rangeEnd }: Permission): Json {
  return shapes.object(
    unlessEmpty('permType', permType),
    unlessEmpty('key', key),
    unlessEmpty('range_end', rangeEnd),
  );
}
