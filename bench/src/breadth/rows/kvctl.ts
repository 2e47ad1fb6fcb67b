/** The rows of kvctl. */
import { writeFileSync } from 'node:fs';
import { succeed } from '@kv/harness';
import { authService as auth, clusterService, kvService, leaseService } from '@kv/proto';
import { adminServices } from '@kv/proto/admin';
import { call } from '../api.js';
import { below, bytes, VALUE_BYTES } from '../data.js';
import { KEYS, leasesOf, logIn, LONG_TTL, PASSWORD, permissionFor } from '../scenes.js';
import { fillOwn, listOf, TXN_OPS, type Row, type Stage } from '../stage.js';
import { programOf, toolRow, type Command } from '../tool-rows.js';
import { addLearner, removeLearner } from './operations.js';

const ONE_REQUEST = 'It needs a further process, and its requests have rows of their own.';
const LOAD = 'It makes load for a fixed time.';
/** The commands without a row, and why. */
export const OMITTED_KVCTL: Readonly<Record<string, string>> = {
  'backup status': ONE_REQUEST,
  'check datascale': LOAD,
  'check perf': LOAD,
  console: 'It is a server, which relays calls as the proxy does.',
  'downgrade cancel': ONE_REQUEST,
  'downgrade enable': ONE_REQUEST,
  env: "It only prints a few paths of a cluster's folder.",
  'member promote': ONE_REQUEST,
  'member prune': ONE_REQUEST,
  'move-leader': ONE_REQUEST,
  promote: ONE_REQUEST,
  salvage:
    'It needs the disk of a cluster whose history has forked, and writes its plan as undo does.',
  trial: LOAD,
};

const both = (name: string, command?: Command): Row => toolRow('kvctl', name, command);
const ours = (name: string, command?: Command): Row => both(name, { ...command, isOursOnly: true });
const linesOf = (output: string): number => output.split('\n').length - 1;
const hex = (id: bigint | undefined): string => (id ?? 0n).toString(16);
const fifth = ({ size }: Stage): number => size / 5;
const fillFifth = (stage: Stage): Promise<void> => fillOwn(stage, fifth(stage));
const own = ({ prefix }: Stage): string[] => [prefix];
const hasKeys = async ({ direct, prefix }: Stage, count: number): Promise<boolean> =>
  Number((await call(direct, kvService.range, { ...below(prefix), countOnly: true })).count) ===
  count;

const reading = (args: Command['args'], isRight?: Command['isRight']): Command => ({
  scene: 'reads',
  ...(args && { args }),
  ...(isRight && { isRight }),
});
const hasAllValues = (output: string, { size }: Stage): boolean =>
  output.length > size * VALUE_BYTES;

const keys = [
  both('get', {
    ...reading(
      ({ data }) => [KEYS + data.name(0)],
      (out) => linesOf(out) === 2,
    ),
    variant: 'one key',
  }),
  ...['simple', 'json', 'fields'].map((format) =>
    both('get', {
      ...reading(() => [KEYS, '--prefix', '-w', format], hasAllValues),
      variant: `a prefix, ${format}`,
    }),
  ),
  both('put', { args: ({ prefix, data }) => [prefix, '--', data.value(0).toString()] }),
  both('del', {
    scene: 'writes',
    before: fillFifth,
    args: ({ prefix }) => [prefix, '--prefix', '--prev-kv'],
    isRight: (output, stage) => linesOf(output) === 2 * fifth(stage) + 1,
  }),
  both('txn', {
    input: ({ prefix }) => `\n${listOf(TXN_OPS, (n) => `put ${prefix}${n} value\n`).join('')}\n\n`,
    isRight: (output) => output.startsWith('SUCCESS'),
  }),
  both('watch', {
    ...reading(({ oldRevision }) => [KEYS, '--prefix', `--rev=${oldRevision + 1n}`]),
    isDone: (output, { size }) => linesOf(output) === (3 * size) / 2,
  }),
  both('compaction', {
    before: (stage) => fillOwn(stage, 1),
    args: ({ revision }) => [revision + 1n],
  }),
  both('make-mirror', {
    scene: 'writes',
    before: (stage) => fillOwn(stage, stage.size / 100),
    args: ({ prefix, member }) => [
      `--prefix=${prefix}`,
      `--dest-prefix=/copy${prefix}`,
      member.clientUrl,
    ],
    isDone: (_, stage) => hasKeys({ ...stage, prefix: `/copy${stage.prefix}` }, stage.size / 100),
  }),
  both(
    'snapshot save',
    reading(({ cluster }) => [cluster.path('saved.db')]),
  ),
  both('lock', { args: ({ prefix }) => [prefix, 'true'] }),
  both('elect', {
    args: ({ prefix }) => [prefix, 'me'],
    isDone: (output) => linesOf(output) === 2,
  }),
];

const history = [
  ours(
    'ls',
    reading(
      () => [KEYS],
      (output, { size }) => linesOf(output) >= size,
    ),
  ),
  ours(
    'export',
    reading(() => [KEYS], hasAllValues),
  ),
  ours(
    'diff',
    reading(({ oldRevision }) => [KEYS, `--from=${oldRevision}`]),
  ),
  ours(
    'log',
    reading(({ oldRevision }) => [KEYS, `--from=${oldRevision}`]),
  ),
  ours('history', { scene: 'versions', args: ({ data }) => [KEYS + data.name(0)] }),
  ours(
    'top',
    reading(() => ['--once', '--interval=100ms']),
  ),
  ours('import', {
    scene: 'writes',
    before: async (stage) => {
      const { cluster, direct, member, prefix } = stage;
      await fillFifth(stage);
      const args = [`--endpoints=${member.clientUrl}`, 'export', prefix];
      writeFileSync(cluster.path('export'), await succeed(programOf('kvctl', stage), args));
      await call(direct, kvService.deleteRange, below(prefix));
    },
    args: ({ cluster }) => [cluster.path('export'), '--yes'],
  }),
  ours('undo', {
    scene: 'writes',
    before: fillFifth,
    args: ({ prefix, revision }) => [`--prefix=${prefix}`, `--to=${revision}`, '--yes'],
  }),
];

const ownLease: Command = {
  scene: 'leases',
  before: async (stage) => {
    await call(stage.direct, leaseService.leaseGrant, { ID: stage.firstId, TTL: LONG_TTL });
    await fillOwn(stage, fifth(stage), stage.firstId);
  },
};

const leases = [
  both('lease grant', { scene: 'leases', args: () => [LONG_TTL] }),
  both('lease list', {
    scene: 'leases',
    isRight: (output, stage) => linesOf(output) > leasesOf(stage),
  }),
  both('lease keep-alive', { scene: 'leases', args: () => ['--once', 1] }),
  both('lease timetolive', { ...ownLease, args: ({ firstId }) => [hex(firstId), '--keys'] }),
  both('lease revoke', { ...ownLease, args: ({ firstId }) => [hex(firstId)] }),
];

/** Gives the command a user and a role that are named after the row's prefix. The user has the role, and the role has one permission. */
const withAccount = (args: NonNullable<Command['args']>, input?: string): Command => ({
  scene: 'users',
  args,
  input: () => input ?? '',
  before: async ({ direct, prefix: name }) => {
    await call(direct, auth.userAdd, { name, password: PASSWORD });
    await call(direct, auth.roleAdd, { name });
    await call(direct, auth.userGrantRole, { user: name, role: name });
    await call(direct, auth.roleGrantPermission, { name, perm: permissionFor(KEYS) });
  },
});

const users = [
  ...['auth status', 'user list', 'role list'].map((name) => both(name, { scene: 'users' })),
  both('user add', { scene: 'users', args: ({ prefix }) => [prefix, '--no-password'] }),
  both('role add', { scene: 'users', args: own }),
  ...['user get', 'user delete', 'role get', 'role delete'].map((name) =>
    both(name, withAccount(own)),
  ),
  both(
    'user passwd',
    withAccount(({ prefix }) => [prefix, '--interactive=false'], 'other\n'),
  ),
  both(
    'user grant-role',
    withAccount(({ prefix }) => [prefix, 'user0']),
  ),
  both(
    'user revoke-role',
    withAccount(({ prefix }) => [prefix, prefix]),
  ),
  both(
    'role grant-permission',
    withAccount(({ prefix }) => [prefix, 'read', prefix]),
  ),
  both(
    'role revoke-permission',
    withAccount(({ prefix }) => [prefix, KEYS, '--prefix']),
  ),
  ours('auth can-i', { scene: 'users', args: () => ['get', KEYS, '--prefix', '--as=user0'] }),
  both('auth enable', { scene: 'users' }),
  both('auth disable', {
    scene: 'users',
    after: async ({ direct, login }) => {
      login.token = undefined;
      await call(direct, auth.authEnable);
      await logIn(direct, login);
    },
  }),
];

const learnerId = ({ found }: Stage): string => hex(found[0]);
const deleteQuota = ({ direct, prefix }: Stage): Promise<unknown> =>
  call(direct, adminServices.quotas.delete, { prefix: bytes(prefix) });
const setQuota = ({ direct, prefix }: Stage): Promise<unknown> =>
  call(direct, adminServices.quotas.set, { prefix: bytes(prefix), maxKeys: 1n });

const operations = [
  ...['alarm list', 'alarm disarm', 'defrag', 'member list', 'version', 'help', 'options'].map(
    (name) => both(name),
  ),
  ...['endpoint health', 'endpoint status', 'endpoint hashkv'].map((name) => both(name)),
  both('completion', { args: () => ['bash'] }),
  both('downgrade validate', { args: () => ['3.6'] }),
  both('member add', {
    args: ({ unusedPeerUrl }) => ['learner', '--learner', `--peer-urls=${unusedPeerUrl()}`],
    after: async ({ direct }) => {
      const { members } = await call(direct, clusterService.memberList);
      const ID = members.find(({ isLearner }) => isLearner)?.ID ?? 0n;
      await call(direct, clusterService.memberRemove, { ID });
    },
  }),
  both('member update', {
    before: addLearner,
    args: (stage) => [learnerId(stage), `--peer-urls=${stage.unusedPeerUrl()}`],
    after: removeLearner,
  }),
  both('member remove', { before: addLearner, args: (stage) => [learnerId(stage)] }),
  // The doctor has findings about a single member without a backup.
  ours('doctor', { scene: 'reads', exitCodeMax: 2, isRight: (output) => output !== '' }),
  ours('feature list'),
  ours('feature disable', { args: () => ['compression'] }),
  ours('feature enable', { args: () => ['compression'] }),
  ours('quota set', {
    scene: 'versions',
    args: ({ prefix }) => [prefix, '--keys=1'],
    after: deleteQuota,
  }),
  ours('quota list', { scene: 'versions', before: setQuota, after: deleteQuota }),
  ours('quota delete', { scene: 'versions', before: setQuota, args: own }),
];

export const kvctlRows: readonly Row[] = [...keys, ...history, ...leases, ...users, ...operations];
