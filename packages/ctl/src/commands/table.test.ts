/** How the arguments of kvctl select a command from its table, by the rules of cobra. */
import { findCommand, flagSetOf, pathText, type CommandSpec } from '@kv/cli';
import { describe, expect, test } from 'vitest';
import { historyCommands } from './table-history.js';
import { commandTree } from './table.js';

function found(...args: string[]): string {
  const { path, args: rest } = findCommand(commandTree, args);
  return [pathText(path), ...rest].join(' ');
}

describe('search for the command', () => {
  test.each([
    [['get', 'a'], 'etcdctl get a'],
    [['--endpoints', 'get', 'put', 'k', 'v'], 'etcdctl put --endpoints get k v'],
    [['--hex', 'get', 'a'], 'etcdctl get --hex a'],
    [['mem', 'l'], 'etcdctl member list'],
    [['lease', '--keys', 'timetolive', '5'], 'etcdctl lease --keys timetolive 5'],
    [['endpoint', '--cluster', 'health'], 'etcdctl endpoint health --cluster'],
    [['-w', 'json', 'get', 'get'], 'etcdctl get -w json get'],
    [['lease', 'bogus'], 'etcdctl lease bogus'],
    [['--hex'], 'etcdctl --hex'],
    [['get', '--', 'put'], 'etcdctl get -- put'],
  ])('%j', (args, expected) => {
    expect(found(...args)).toBe(expected);
  });
  test('an exact name wins over longer ones that it begins', () => {
    const tree: CommandSpec = {
      use: 'x',
      short: '',
      commands: [
        { use: 'listen', short: '' },
        { use: 'list', short: '' },
      ],
    };
    expect(pathText(findCommand(tree, ['list']).path)).toBe('x list');
    expect(() => findCommand(tree, ['li'])).toThrow('unknown command "li" for "x"');
  });
  test('a prefix that etcdctl would find ambiguous means nothing here either', () => {
    expect(() => found('e', 'health')).toThrow('unknown command "e"');
    expect(() => found('comp', '5')).toThrow('unknown command "comp"');
  });
  test('suggestions: near names and those that the word begins', () => {
    expect(() => found('gett')).toThrow(
      'unknown command "gett" for "etcdctl"\n\nDid you mean this?\n\tget\n',
    );
    expect(() => found('bogus')).toThrow(/for "etcdctl"$/);
  });
});

test('of two flags of one name the nearer one counts', () => {
  const { path } = findCommand(commandTree, ['endpoint', 'health']);
  expect(flagSetOf(path).bool('cluster')).toBe(false);
});

test('no two commands have the same name', () => {
  const repeatedIn = ({ commands = [] }: CommandSpec): unknown[] => {
    const names = commands.map(({ use }) => use.split(' ')[0]);
    return [
      ...names.filter((name, at) => names.indexOf(name) !== at),
      ...commands.flatMap(repeatedIn),
    ];
  };
  expect(repeatedIn(commandTree)).toEqual([]);
});

test('no flag of history and undo hides a global one, such as the --key of TLS', () => {
  const globals = commandTree.persistentFlags?.map(({ name }) => name) ?? [];
  const own = historyCommands.flatMap(({ flags = [] }) => flags.map(({ name }) => name));
  expect(globals).toContain('key');
  expect(own.filter((name) => globals.includes(name))).toEqual([]);
});
