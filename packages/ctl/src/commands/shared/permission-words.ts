/** Formats permissions as the arguments of `role grant-permission`. */
import { fromBytes, type ByteString } from '@kv/cli';
import type { NeededPermission } from '@kv/client/raw';
import { shellBytes } from '../../print/words.js';
import { OPEN_END, prefixEnd } from './range.js';

/** A line with more commands than this would be unreadable. */
const COMMANDS_MAX = 3;

/** `write --prefix /app/`. */
export function permissionWords(
  access: ByteString,
  { key, rangeEnd }: Pick<NeededPermission, 'key' | 'rangeEnd'>,
): ByteString {
  const start = fromBytes(key);
  const end = fromBytes(rangeEnd);
  if (end === '') return words(access, '', start);
  if (end === OPEN_END && (start === '' || start === OPEN_END))
    return words(access, '--prefix', '');
  if (end === OPEN_END) return words(access, '--from-key', start);
  if (start !== '' && prefixEnd(start) === end) return words(access, '--prefix', start);
  return words(access, '', start, end);
}

function words(access: ByteString, flag: ByteString, ...keys: readonly ByteString[]): ByteString {
  const separator = keys.some((key) => key.startsWith('-')) ? '--' : '';
  return [access, flag, separator, ...keys.map(shellBytes)].filter((word) => word !== '').join(' ');
}

/** The commands that grant these permissions to a role; `ROLE` stands for its name. */
export function grantCommands(needs: readonly NeededPermission[]): ByteString {
  const accessOf = new Map<ByteString, { access: ByteString; need: NeededPermission }>();
  for (const need of needs) {
    const keys = permissionWords('', need);
    const access = accessOf.get(keys)?.access ?? need.access;
    accessOf.set(keys, { access: access === need.access ? access : 'readwrite', need });
  }
  const commands = [...accessOf.values()].map(
    ({ access, need }) => `\`kvctl role grant-permission ROLE ${permissionWords(access, need)}\``,
  );
  const rest = commands.length - COMMANDS_MAX;
  const more = rest > 0 ? `, and ${rest} more` : '';
  return `${commands.slice(0, COMMANDS_MAX).join(', ')}${more}`;
}
