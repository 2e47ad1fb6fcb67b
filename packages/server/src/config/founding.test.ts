/** Goal: the flags of a founding reach the daemon, and combinations that could found the wrong cluster are refused. Method: examples. */
import { expect, it } from 'vitest';
import type { ParsedConfig } from './daemon-config.js';
import { parseConfig } from './parse-config.js';

const FOUNDER = [
  ...['--name=a', '--initial-advertise-peer-urls=http://a:2380'],
  '--initial-cluster=a=http://a:2380,b=http://b:2380',
];
const NOT_STRICT = [...FOUNDER, '--strict-founding=false'];
const NEEDS_STRICT = 'cannot be combined with --strict-founding=false';
const JOIN = '--join=http://b:2379';

const parse = (args: readonly string[]): ParsedConfig =>
  parseConfig(args, {}, () => ({ text: '' }));

it('keeps a listed member with --join a founder', () => {
  expect(
    parse([...FOUNDER, '--autopilot', JOIN, '--instance-id=uid', '--join-allowed-names=a, b']),
  ).toMatchObject({
    member: { initialClusterState: 'new', instanceId: 'uid', joinAllowedNames: ['a', 'b'] },
    daemon: { join: { addresses: ['http://b:2379'] } },
  });
});

it('has an initial state only if a flag asks for one', () => {
  expect(parse(FOUNDER)).not.toHaveProperty('daemon.initialState');
  const restore = ['--initial-restore-from=/backup', '--initial-restore-at=entry:7'];
  expect(parse([...FOUNDER, ...restore])).toMatchObject({
    daemon: {
      initialState: { restore: { address: '/backup', at: { index: 7 }, bumpRevision: 1e9 } },
    },
  });
});

it.each([
  [[], true],
  [['--initial-restore-bump-revision=1000000000'], false],
])('repeats only the default bump: %j', (flags, repeatsBump) => {
  expect(parse([...FOUNDER, '--initial-restore-from=/backup', ...flags])).toMatchObject({
    daemon: { initialState: { restore: { repeatsBump } } },
  });
});

it.each([
  [[...NOT_STRICT, '--initial-restore-from=/b'], NEEDS_STRICT],
  [[...NOT_STRICT, '--initial-root-password-file=/p'], NEEDS_STRICT],
  [
    [...FOUNDER, '--initial-restore-from=', '--initial-restore-at=7'],
    'needs --initial-restore-from',
  ],
  [
    [...FOUNDER, '--initial-restore-from=/b', '--initial-restore-at=noon'],
    'is a revision, or a time',
  ],
  [[...FOUNDER, '--initial-restore-from=/b', '--wal-dir=/w'], 'cannot be combined with --wal-dir'],
  [[...NOT_STRICT, '--initial-root-without-password', '--client-cert-auth'], NEEDS_STRICT],
  [[...FOUNDER, '--initial-root-without-password'], 'needs --client-cert-auth'],
  [
    [...FOUNDER, '--initial-root-without-password', '--initial-root-password-file=/p'],
    'set only one of',
  ],
  [[...FOUNDER, JOIN], 'cannot be combined with --initial-cluster'],
  [[...FOUNDER, '--autopilot', '--instance-id=uid'], '--instance-id needs --join'],
  [[...FOUNDER, '--join-allowed-names=a'], '--join-allowed-names needs --join'],
])('refuses %j', (args, text) => {
  const parsed = parse(args);
  expect(parsed.type).not.toBe('run');
  expect(JSON.stringify(parsed)).toContain(text);
});
