/** Renders the commands and flags that are declared with `@kv/cli` for the pages in `docs/reference`. */
import { nameOf, valueText } from '../../packages/cli/dist/index.js';
import { code, prose, table } from './reference-page.mjs';

const TYPE_NAMES = {
  string: 'string',
  bool: 'boolean',
  int: 'integer',
  uint: 'integer',
  uint32: 'integer',
  duration: 'duration',
  strings: 'list',
};

export function flagTable(flags) {
  const rows = flags.map((flag) => [
    code(`--${flag.name}`) +
      (flag.shorthand === undefined ? '' : `, ${code(`-${flag.shorthand}`)}`),
    TYPE_NAMES[flag.type],
    flag.isRequired === true
      ? 'required'
      : code(flag.type === 'strings' ? flag.default.join(',') : valueText(flag.default, flag.type)),
    prose(flag.usage),
  ]);
  return table(['Flag', 'Type', 'Default', 'Description'], rows);
}

/** Returns the commands that can be run, each with the names of its parents and the flags that it inherits from them. */
function runnable(parent, names, inherited) {
  const byName = (a, b) => (nameOf(a) < nameOf(b) ? -1 : 1);
  return (parent.commands ?? []).toSorted(byName).flatMap((command) => {
    if (command.isHidden) return [];
    const shared = [...(command.persistentFlags ?? []), ...inherited];
    const own = { command, names, flags: [...(command.flags ?? []), ...shared] };
    const below = runnable(command, [...names, nameOf(command)], shared);
    return command.load === undefined ? below : [own, ...below];
  });
}

function commandSection({ command, names, flags }) {
  const { short, long = short, use } = command;
  const paragraphs = [
    `### ${[...names, nameOf(command)].join(' ')}\n`,
    `${prose(short.replace(/\.?$/, '.'))}\n`,
    ...(use === nameOf(command) ? [] : [`Usage: \`${[...names, use].join(' ')}\`\n`]),
    ...(long === short ? [] : [`\`\`\`text\n${long.trim()}\n\`\`\`\n`]),
    ...(flags.length === 0 ? [] : [flagTable(flags)]),
  ];
  return `\n${paragraphs.join('\n')}`;
}

export const commandSections = (program, root) =>
  runnable(root, [program], []).map(commandSection).join('');
