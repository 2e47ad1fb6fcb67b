// Declares every reason for which a test may be skipped. A skipped test fails the run unless an entry here names the test and the
// entry's condition holds on this machine. The runner checks the condition itself, so a test cannot go missing through a mistake in
// its own skip condition.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  globSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  statfsSync,
} from 'node:fs';
import { homedir, networkInterfaces, tmpdir } from 'node:os';
import { join, matchesGlob } from 'node:path';
import { RELEASES } from '../releases.mjs';
import { nodeBin, root } from '../toolchain.mjs';

/**
 * @typedef {object} SkipReason
 * @property {string} text The reason as the summary prints it.
 * @property {() => boolean} holds Whether the reason applies on this machine, in this run.
 * @property {boolean} [isProgram] Whether the reason is a missing program. No test of the quick tier may be skipped for that.
 * @property {readonly (string | readonly [string, RegExp])[]} tests Globs of files, each with an optional pattern for test names.
 */

const { env } = process;
const REFERENCE = env['REF'] ?? join(homedir(), 'ref');
const GUIDES = 'tests/guides/guides.slow.test.ts';
const REHEARSAL = 'tidy/src/rehearsal.release.test.ts';
const IN_CONTAINER = ['tests/fixed-faults/offline-commands.release.test.ts', /in a container/];
const TAKEOVER = 'tests/chart/bitnami/takeover.release.test.ts';
const ON_THE_RIG = 'tests/chart/{scenarios,bitnami/takeover}.test.ts';
const DEFINITIONS = join(root, '.toolchain', 'definitions');
const EXT4 = 0xef53;
/** The exit code of released.mjs when this machine cannot build a release. */
const NOT_AVAILABLE = 3;

const succeeds = (program, ...args) => spawnSync(program, args, { stdio: 'ignore' }).status === 0;
const isOnPath = (program) => succeeds('sh', '-c', 'command -v "$0"', program);
const hasReference = (...paths) => paths.every((path) => existsSync(join(REFERENCE, path)));

function canMountSmallDisk() {
  const folder = mkdtempSync(join(tmpdir(), 'kv-mount-'));
  const isMounted = succeeds('mount', '-t', 'tmpfs', '-o', 'size=1m', 'kv-probe', folder);
  const hasSmallPages = statfsSync(folder).bsize === 4096;
  if (isMounted) succeeds('umount', folder);
  rmdirSync(folder);
  return isMounted && hasSmallPages;
}

function canRunPods() {
  const probe =
    'ip link add pods type bridge && ip link add one type veth peer name two && grep -qw overlay /proc/filesystems && test -e /proc/1/task/1/children';
  const namespaces = ['--net', '--mount', '--pid', '--fork', '--mount-proc'];
  return process.getuid?.() === 0 && succeeds('unshare', ...namespaces, 'sh', '-c', probe);
}

function canReplaceNameService() {
  const probe =
    'ip link set lo up; ip address show lo | grep -q ::1; hostname node; mount --bind /etc/hosts /etc/nsswitch.conf';
  return succeeds('unshare', '-rnmup', '--kill-child', '--mount-proc', 'sh', '-ec', probe);
}

function hasReleases() {
  const script = join(root, 'scripts', 'released.mjs');
  return RELEASES.every((commit) => spawnSync(nodeBin, [script, commit]).status !== NOT_AVAILABLE);
}

function listenBacklogMax() {
  const setting = '/proc/sys/net/core/somaxconn';
  return existsSync(setting) ? Number(readFileSync(setting, 'latin1')) : 0;
}

/** Names the guides whose `needs` marker lists `need`. */
const guidesNeeding = (need) => [GUIDES, new RegExp(`\\(needs .*\\b${need}\\b`)];

/** @returns {SkipReason} */
function missing(name, isAvailable, ...tests) {
  return { text: `${name} is not available`, holds: () => !isAvailable(), isProgram: true, tests };
}

/** @returns {SkipReason} */
function optIn(variable, ...tests) {
  const holds = () => ['', '0'].includes(env[variable] ?? '');
  return { text: `${variable} is not set`, holds, tests };
}

/** @type {readonly SkipReason[]} */
export const SKIP_REASONS = [
  optIn(
    'KV_LONG',
    ['apps/etcdctl/conformance/golden.slow.test.ts', /kvctl on etcd/],
    ['tests/conformance/gateway.release.test.ts', /^the gateway of etcd/],
  ),
  optIn('KV_CLIENTS', 'tests/clients/clients.release.test.ts', 'packages/client/**/go-recipes.test.ts'),
  optIn('KV_KUBERNETES', 'tests/kubernetes*.test.ts'),
  optIn('KV_OFFLINE_STRACE', 'packages/utl/src/**/system-calls.test.ts'),
  optIn('KV_PACKAGING', 'packages/client/test/packaging/packaging.slow.test.ts'),
  optIn('KV_SOAK_MINUTES', 'tests/chaos/soak.slow.test.ts'),
  optIn('UPDATE_TESTDATA', 'packages/ctl/test/golden.slow.test.ts', [
    'tests/migration/etcd-releases.slow.test.ts',
    /is recorded$/,
  ]),

  missing(
    'etcd 3.7.1',
    () => hasReference('etcd', 'etcdctl', 'etcdutl'),
    guidesNeeding('etcd'),
    ['packages/console/test/kvctl.release.test.ts', /^on etcd 3\.7/],
    'tests/conformance/{access,conformance,gateway}.test.ts',
    'tests/{auth,cluster,discovery,etcd-directory,feature-switches}.test.ts',
    'tests/{leader-removal,membership,metrics,mixed-snapshot,promotion-token}.test.ts',
    ['tests/join/releases.release.test.ts', /^joins etcd/],
    ['tests/following/sources.release.test.ts', /^follows etcd/],
    'tests/following/{backlog,bumped,trial}.test.ts',
    ['tests/security/verdicts/verdicts.slow.test.ts', /^beside etcd/],
    ['tests/membership/identity.release.test.ts', /^a cluster of the last release/],
    'tests/promotion/drill.release.test.ts',
    'tests/lookups/lookups.slow.test.ts',
    'tests/{integrity/mixed,starting-state,tls,migration/*}.test.ts',
    ['tests/doctor/*.test.ts', /with etcd/],
    ['tests/fixed-faults/continuous-backup.release.test.ts', /while etcd leads/],
    IN_CONTAINER,
    'apps/etcdctl/{conformance/golden,e2e/commands}.test.ts',
    'packages/{auth,mvcc}/conformance/**',
    'packages/client/test/recipes/{election,lock,released}.test.ts',
    'packages/server/src/config/reference.slow.test.ts',
    'packages/wal/test/etcd.slow.test.ts',
  ),
  missing(
    'etcd 3.7.1 with its benchmark tool',
    () => hasReference('etcd', 'etcdctl', 'etcdutl', 'benchmark'),
    'bench/src/run.release.test.ts',
  ),
  missing(
    'etcd 3.5.17',
    () => hasReference('v3.5.17/etcd'),
    ['packages/console/test/kvctl.release.test.ts', /^on etcd 3\.5/],
    ['tests/following/sources.release.test.ts', /^follows etcd 3\.5/],
    'tests/migration/{leftovers,migration}.test.ts',
    TAKEOVER,
    'packages/server/src/config/former-settings.slow.test.ts',
  ),
  missing(
    'etcd 3.4',
    () => existsSync(process.env.ETCD_34 ?? join(root, '.toolchain/etcd-3.4/usr/bin/etcd')),
    'tests/migration/too-old.slow.test.ts',
  ),
  missing(
    'openssl and cfssl',
    () => succeeds('openssl', 'version') && succeeds('cfssl', 'version'),
    'tests/migration/recipes.release.test.ts',
  ),
  missing('etcd 3.6', () => globSync(join(REFERENCE, 'v3.6.*', 'etcd')).length > 0, [
    'packages/console/test/kvctl.release.test.ts',
    /^on etcd 3\.6/,
  ]),
  ...['3.5.17', '3.5.37', '3.6.18'].map((release) =>
    missing(`etcd ${release} as a cluster to join`, () => hasReference(`v${release}/etcd`), [
      'tests/join/releases.release.test.ts',
      new RegExp(`^joins etcd ${release}`),
    ]),
  ),
  ...['3.5.17', '3.6.5'].map((release) =>
    missing(`etcd ${release} as a source to follow`, () => hasReference(`v${release}/etcd`), [
      'tests/following/bumped.release.test.ts',
      new RegExp(`of etcd ${release}`),
    ]),
  ),
  missing(
    'a build of the earlier releases',
    hasReleases,
    ['tests/join/releases.release.test.ts', /^joins release/],
    ['tests/membership/identity.release.test.ts', /^a cluster of the last release/],
    guidesNeeding('previous'),
    'tests/{backup-histories,compression,dictionary,feature-switches,features,formats}.test.ts',
    'tests/{integrity/mixed,promotion-token,repair/upgrade,starting-state,upgrade}.test.ts',
    'packages/client/test/recipes/released.slow.test.ts',
  ),
  missing(
    "the scenario folder of etcd's Raft (ORACLE)",
    () => existsSync(env['ORACLE'] ?? ''),
    'packages/raft/test/oracle.slow.test.ts',
  ),
  missing('age', () => isOnPath('age'), guidesNeeding('age'), [
    'tests/backup/encrypted-backup.release.test.ts',
    /the age program/,
  ]),
  missing(
    'moto',
    () => succeeds(env['MOTO_SERVER'] ?? 'moto_server', '--help'),
    guidesNeeding('moto'),
    'packages/backup/src/target/s3.slow.test.ts',
  ),
  missing(
    'Go',
    () => succeeds('go', 'version'),
    'tests/migration/{migration,recipes}.test.ts',
    'packages/client/test/recipes/go-recipes.slow.test.ts',
  ),
  // Only building a client shows whether its compiler and package registry work, so this test decides for itself.
  missing(
    'the toolchain of a client in another language',
    () => false,
    'tests/clients/clients.release.test.ts',
  ),
  missing(
    'promtool',
    () => isOnPath('promtool'),
    guidesNeeding('promtool'),
    'tests/monitoring/monitoring.slow.test.ts',
  ),
  missing('actionlint', () => isOnPath('actionlint'), 'tidy/src/workflows.slow.test.ts'),
  missing('systemd-analyze', () => isOnPath('systemd-analyze'), [
    'tests/deploy/deploy.slow.test.ts',
    /^systemd/,
  ]),
  missing('docker-compose', () => isOnPath('docker-compose'), [
    'tests/deploy/deploy.slow.test.ts',
    /^Docker/,
  ]),
  missing(
    'kube-apiserver or kubectl',
    () => isOnPath('kube-apiserver') && isOnPath('kubectl'),
    guidesNeeding('kube-apiserver'),
    ['tests/deploy/deploy.slow.test.ts', /^Kubernetes/],
    'tests/kubernetes*.test.ts',
  ),
  missing(
    'a program of the Kubernetes control plane',
    () =>
      ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'].every(isOnPath),
    'bench/src/control-plane/round.release.test.ts',
    'tests/kubernetes/namespace/restore.release.test.ts',
    'tests/tenants/two-apiservers.release.test.ts',
    'tests/promotion/drill.release.test.ts',
    'tests/chart/{admission,scenarios}.test.ts',
    TAKEOVER,
  ),
  missing(
    'helm',
    () => isOnPath('helm'),
    guidesNeeding('helm'),
    'tests/chart/**/*.test.ts',
  ),
  missing(
    'a definition of cert-manager or the Prometheus operator',
    () => existsSync(DEFINITIONS) && readdirSync(DEFINITIONS).length === 4,
    ['tests/chart/admission.release.test.ts', /custom resources/],
  ),
  missing(
    'apt-get or dpkg-deb',
    () => isOnPath('apt-get') && isOnPath('dpkg-deb'),
    GUIDES,
    REHEARSAL,
    ON_THE_RIG,
  ),
  missing('kubeadm', () => isOnPath('kubeadm'), 'tests/kubernetes/kubeadm.release.test.ts'),
  missing('minisign, for the rehearsal of a release,', () => isOnPath('minisign'), REHEARSAL, [
    'tidy/src/release-steps.slow.test.ts',
    /^the steps after pack/,
  ]),
  missing('verdaccio, for the rehearsal of a release,', () => isOnPath('verdaccio'), REHEARSAL),
  missing(
    'the packed archive',
    () => env['KV_GUIDE_PROGRAMS'] === undefined,
    guidesNeeding('archive'),
  ),
  missing(
    'Chromium',
    () => env['CHROMIUM'] !== undefined || isOnPath('chromium') || isOnPath('chromium-browser'),
    ['packages/client/test/browser/*.test.ts', /^in Chromium/],
    'packages/console/test/*.test.ts',
  ),
  missing('prlimit', () => succeeds('prlimit', '--version'), 'tests/daemon/ending.release.test.ts'),
  missing(
    'h2spec',
    () => succeeds(env['H2SPEC'] ?? 'h2spec', '--version'),
    'packages/rpc/src/server/h2spec.slow.test.ts',
  ),
  missing('HAProxy in front of etcd', () => existsSync('/usr/sbin/haproxy'), [
    'tests/following/trial.slow.test.ts',
    /through HAProxy/,
  ]),
  ...['nginx', 'HAProxy'].map((program) =>
    missing(program, () => existsSync(`/usr/sbin/${program.toLowerCase()}`), [
      'packages/client/test/proxies.slow.test.ts',
      new RegExp(`^behind ${program}`),
    ]),
  ),
  missing(
    'openssl',
    () => succeeds('openssl', 'version'),
    'packages/client/test/options.slow.test.ts',
    ON_THE_RIG,
  ),
  ...[
    ['script', /terminal/],
    ['bash', /bash completes/],
    ['fish', /fish completes/],
  ].map(([program, name]) =>
    missing(program, () => existsSync(`/usr/bin/${program}`), [
      'apps/etcdctl/e2e/commands.slow.test.ts',
      name,
    ]),
  ),

  {
    text: 'a small tmpfs cannot be mounted',
    holds: () => process.getuid?.() !== 0 || !canMountSmallDisk(),
    tests: [
      'tests/chaos/{backup-full,disk-full}.test.ts',
      'tests/repair/room.release.test.ts',
      ['tests/operator/defects.release.test.ts', /no-room-check/],
      'packages/mvcc/src/**/sqlite-errors.test.ts',
      'packages/utl/src/**/small-disk.test.ts',
      ['tests/following/refusals.release.test.ts', /disk is full/],
    ],
  },
  {
    text: 'a PID namespace cannot be created',
    holds: () => !succeeds('unshare', '--pid', '--fork', '--mount-proc', '--kill-child', 'true'),
    tests: [IN_CONTAINER],
  },
  {
    text: 'names are looked up by the C library on this system',
    holds: () => process.platform !== 'linux',
    tests: ['packages/rpc/src/network/lookup.isolated.test.ts'],
  },
  {
    text: 'namespaces with IPv6 and their own name service cannot be created',
    holds: () => !canReplaceNameService(),
    tests: ['tests/lookups/lookups.slow.test.ts'],
  },
  {
    text: 'namespaces, bridges or overlays for pods cannot be created',
    holds: () => !canRunPods(),
    tests: [ON_THE_RIG, 'tests/following/access.slow.test.ts'],
  },
  {
    text: 'the tests do not run as root',
    holds: () => process.getuid?.() !== 0,
    tests: [
      ['packages/utl/src/**/places.test.ts', /what root rewrites/],
      'tests/kubernetes/kubeadm.release.test.ts',
    ],
  },
  {
    text: 'the temporary directory is not on ext4',
    holds: () => statfsSync(tmpdir()).type !== EXT4,
    tests: [['packages/bolt/src/file.test.ts', /never written to the disk/]],
  },
  {
    text: 'the machine has no IPv6 loopback address',
    holds: () =>
      !Object.values(networkInterfaces()).some((all) => all?.some((one) => one.address === '::1')),
    tests: ['packages/server/src/transport/bindings.test.ts'],
  },
  {
    text: 'the listen backlog is limited to fewer than 1,000 connections',
    holds: () => listenBacklogMax() < 1000,
    tests: [['packages/server/src/transport/listener.test.ts', /a thousand clients/]],
  },
  {
    text: 'the C library is not glibc',
    holds: () => process.report.getReport().header.glibcVersionRuntime === undefined,
    tests: ['apps/etcd/src/allocator.isolated.test.ts'],
  },
  {
    text: 'the kernel has no transparent huge pages',
    holds: () => !existsSync('/sys/kernel/mm/transparent_hugepage'),
    tests: ['apps/etcd/src/huge-pages.test.ts'],
  },
  {
    text: 'the system is not Linux with a complete /proc',
    holds: () =>
      ['/proc/locks', '/proc/net/tcp', '/proc/self/io', '/proc/self/smaps_rollup'].some(
        (path) => !existsSync(path),
      ),
    tests: [
      'tests/{idle-cost,misbehaving/waiting-calls}.test.ts',
      'tests/{ending,idle-memory,large-requests,launcher,misbehaving/misbehaving,outgoing,signals}.test.ts',
      'tests/following/backlog.release.test.ts',
      'apps/etcd/src/notify.isolated.test.ts',
      'packages/server/src/daemon/data-dir.isolated.test.ts',
      'apps/etcdctl/e2e/process.test.ts',
      ['packages/{backup,mvcc}/src/**', /at a lower priority/],
      'packages/mvcc/src/**/{identity,sqlite-replacement}.test.ts',
      'packages/rpc/src/client/transport.test.ts',
      'packages/server/src/transport/listener.test.ts',
      'packages/wal/src/node-file-system.isolated.test.ts',
    ],
  },
  {
    text: 'the case does not apply to SQLite, whose store is a single file',
    holds: () => true,
    tests: [['packages/utl/src/**/copied-store.test.ts', /on sqlite says what to copy/]],
  },
];

/**
 * Returns a function that finds the reason for a skipped test, or undefined if the skip is unexpected. It checks each condition once.
 * @param {readonly SkipReason[]} reasons
 * @returns {(path: string, name: string) => string | undefined}
 */
export function skipExplainer(reasons) {
  const checked = new Map();
  const holds = (reason) => {
    if (!checked.has(reason)) checked.set(reason, reason.holds());
    return checked.get(reason);
  };
  return (path, name) => {
    const isNamed = (test) =>
      typeof test === 'string'
        ? matchesGlob(path, test)
        : matchesGlob(path, test[0]) && test[1].test(name);
    return reasons.find((reason) => reason.tests.some(isNamed) && holds(reason))?.text;
  };
}
