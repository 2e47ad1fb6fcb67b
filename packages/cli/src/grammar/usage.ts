/** Lays out the usage text of a command as cobra 1.10 does. Help pages contain this text, and it is printed after a mistake. */
import {
  inheritedFlags,
  last,
  localFlags,
  nameOf,
  pathText,
  visibleCommands,
  type CommandPath,
  type CommandSpec,
} from './command.js';
import { defaultText, valueName, type FlagSpec } from './flags.js';

/** Names in lists are padded to this, or to the longest name of their siblings. */
const NAME_PADDING_MIN = 11;

/** What `options` prints of the flags. */
export function flagUsages(flags: readonly FlagSpec[]): string {
  const sorted = [...flags].sort((a, b) => (a.name < b.name ? -1 : 1));
  const heads = sorted.map(head);
  const width = Math.max(0, ...heads.map((text) => text.length));
  return sorted
    .map((spec, i) => `${(heads[i] ?? '').padEnd(width)}   ${spec.usage}${defaultText(spec)}\n`)
    .join('');
}

function head(spec: FlagSpec): string {
  const name =
    spec.shorthand === undefined ? `      --${spec.name}` : `  -${spec.shorthand}, --${spec.name}`;
  const value = valueName(spec);
  return value === '' ? name : `${name} ${value}`;
}

/** Whether pages list the flags that every command takes: kvctl has so many that they have a page of their own. */
export interface UsageStyle {
  readonly showsGlobalFlags?: boolean;
}

export function usageText(
  path: CommandPath,
  { showsGlobalFlags = false }: UsageStyle = {},
): string {
  const spec = last(path);
  const isRoot = path.length === 1;
  // With the global flags the help flag of the root is hidden, too.
  const local = isRoot && !showsGlobalFlags ? [] : localFlags(spec);
  const inherited = inheritedFlags(path).filter(
    (flag) => showsGlobalFlags || !path[0].persistentFlags?.includes(flag),
  );
  let text = 'Usage:';
  if (spec.load !== undefined) text += `\n  ${useLine(path, local.length > 0)}`;
  if (spec.commands !== undefined) text += `\n  ${pathText(path)} [command]`;
  if (spec.examples !== undefined) text += `\n\nExamples:\n${spec.examples}`;
  if (spec.commands !== undefined) text += commandLists(path, visibleCommands(spec));
  text += flagLists(local);
  if (inherited.length > 0) text += `\n\nGlobal Flags:\n${flagUsages(inherited).trimEnd()}`;
  if (spec.commands !== undefined) {
    text += `\n\nUse "${pathText(path)} [command] --help" for more information about a command.`;
  }
  return `${text}\n`;
}

function flagLists(flags: readonly FlagSpec[]): string {
  const titles = new Set(flags.map(({ group = 'Flags:' }) => group));
  return Array.from(titles)
    .sort((a, b) => Number(a !== 'Flags:') - Number(b !== 'Flags:'))
    .map((title) => {
      const listed = flags.filter(({ group = 'Flags:' }) => group === title);
      return `\n\n${title}\n${flagUsages(listed).trimEnd()}`;
    })
    .join('');
}

function useLine(path: CommandPath, hasFlags: boolean): string {
  const parents = path.slice(0, -1).map(nameOf);
  const line = [...parents, last(path).use].join(' ');
  const isComplete = last(path).plainUse === true || !hasFlags || line.includes('[flags]');
  return isComplete ? line : `${line} [flags]`;
}

function commandLists(path: CommandPath, commands: readonly CommandSpec[]): string {
  const sorted = [...commands].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
  const padding = Math.max(NAME_PADDING_MIN, ...sorted.map((command) => nameOf(command).length));
  const lines = (list: readonly CommandSpec[]): string =>
    list.map((command) => `\n  ${nameOf(command).padEnd(padding)} ${command.short}`).join('');
  const others = sorted.filter(({ group }) => group === undefined);
  const plain = others.length === 0 ? '' : `\n\nAvailable Commands:${lines(others)}`;
  const grouped = (last(path).groups ?? []).map(
    (group) => `\n\n${group}${lines(sorted.filter((command) => command.group === group))}`,
  );
  return plain + grouped.join('');
}
