/**
 * A kubelet and a container runtime expect to own their machine: they write below /var and /run, create cgroups, and change settings of the
 * kernel. So they get more than the rig's sandbox, which has mount, PID and network namespaces and no route out. They also get UTS, IPC and
 * cgroup namespaces, cgroups below those of the caller, and a root folder of their own in which the machine's files are read-only.
 *
 * This prevents accidents, but root in there is still root. Never run a privileged pod, because it would get a writable /proc/sys.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import {
  accessSync,
  constants,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  statfsSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { need, type SkipReason } from '@kv/harness';
import { quoted } from '../rig/network.js';
import { enterSandbox, isInSandbox } from '../rig/sandbox.js';

export const HOST_NAME = 'node';

const CGROUPS = '/sys/fs/cgroup';
const UNSHARE = ['unshare', '--uts', '--ipc', '--cgroup'];
const OVERLAYFS = 0x794c7630;
/** On a busy machine, a cgroup gets as much CPU time as one process, which has 1024 shares. The node runs about ten. */
const CPU_SHARES = String(10 * 1024);
const REMOVE_ATTEMPTS_MAX = 600;
const REMOVE_PAUSE_MS = 100;

/** The kubelet sets these unless they have these values already. It reads them from plain files, and the kernel keeps its own. */
const KERNEL_SETTINGS = {
  'vm/overcommit_memory': 1,
  'vm/panic_on_oom': 0,
  'kernel/panic': 10,
  'kernel/panic_on_oops': 1,
  'kernel/keys/root_maxkeys': 1_000_000,
  'kernel/keys/root_maxbytes': 25_000_000,
};

interface Hierarchy {
  /** Such as `cpu,cpuacct` or `name=systemd`. */
  readonly controllers: string;
  readonly mountPoint: string;
  /** The cgroup of this process, below the mount point. */
  readonly path: string;
}

/** The hierarchies of cgroup v1. */
function hierarchies(): readonly Hierarchy[] {
  const lines = readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:([^:\n]+):(.*)$/gm);
  return [...lines].map(([, controllers = '', path = '']) => {
    return { controllers, mountPoint: join(CGROUPS, controllers.replace('name=', '')), path };
  });
}

/** The kernel refuses to remove a cgroup until its processes have exited and its children are gone. */
function removeCgroup(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    if (entry.isDirectory()) removeCgroup(join(folder, entry.name));
  }
  for (let attempt = 0; attempt < REMOVE_ATTEMPTS_MAX; attempt++) {
    if (readFileSync(join(folder, 'tasks'), 'utf8') === '') break;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REMOVE_PAUSE_MS);
  }
  rmdirSync(folder);
}

/** Creates a child of each cgroup of this process, so that its limits still hold, and returns the command that runs a program in them. */
function createCgroups(cleanUp: DisposableStack): readonly [string, ...string[]] {
  const joins = hierarchies().map(({ mountPoint, path }) => {
    const folder = join(mountPoint, path, `kv-node-${process.pid}`);
    mkdirSync(folder);
    cleanUp.adopt(folder, removeCgroup);
    // A new cpuset accepts no process until it has processors and memory.
    for (const file of ['cpuset.cpus', 'cpuset.mems']) {
      if (!existsSync(join(folder, file))) continue;
      writeFileSync(join(folder, file), readFileSync(join(dirname(folder), file)));
    }
    if (existsSync(join(folder, 'cpu.shares')))
      writeFileSync(join(folder, 'cpu.shares'), CPU_SHARES);
    return `echo $$ >${quoted(join(folder, 'cgroup.procs'))}`;
  });
  return ['sh', '-ec', [...joins, 'exec "$@"'].join('\n'), 'sh', ...UNSHARE];
}

function canCreateCgroups(): boolean {
  using cleanUp = new DisposableStack();
  try {
    const [program, ...args] = createCgroups(cleanUp);
    return spawnSync(program, [...args, 'true']).status === 0;
  } catch {
    return false;
  }
}

/** What the containment needs beyond the rig's sandbox. */
export const needContainment = (): SkipReason =>
  need.programs('pivot_root') ??
  need.that(existsSync(join(CGROUPS, 'memory')), 'the kubelet is contained only under cgroup v1') ??
  need.that(canCreateCgroups(), 'cgroups and their namespace cannot be created') ??
  need.that(statfsSync(tmpdir()).type !== OVERLAYFS, 'the temporary folder is on overlayfs') ??
  need.that(
    readFileSync('/proc/sys/vm/panic_on_oom', 'utf8').trim() !== '2',
    'this kernel panics when a cgroup runs out of memory',
  );

/** Runs this program again in all the namespaces, removes its cgroups, and exits with its code. It must call `enterOwnRoot` first. */
export function runContained(args: readonly string[]): Promise<void> {
  const cleanUp = new DisposableStack();
  process.prependListener('exit', () => {
    cleanUp.dispose();
  });
  return enterSandbox(args, createCgroups(cleanUp));
}

const execute = (program: string, ...args: readonly string[]): void =>
  void execFileSync(program, args, { stdio: 'pipe' });

function buildRoot(root: string, folders: readonly string[]): void {
  const mount = (path: string, ...args: readonly string[]): void => {
    if (!existsSync(root + path)) mkdirSync(root + path, { recursive: true });
    execute('mount', ...args, root + path);
  };
  mount('', '--bind', root);
  for (const name of ['etc', 'root', 'run', 'tmp', 'var/lib', 'var/log', 'old']) {
    mkdirSync(join(root, name), { recursive: true });
  }
  for (const name of ['bin', 'sbin', 'lib', 'lib64']) symlinkSync(`usr/${name}`, join(root, name));
  symlinkSync('../run', join(root, 'var/run'));
  writeFileSync(join(root, 'etc/hosts'), `127.0.0.1 localhost ${HOST_NAME}\n`);
  writeFileSync(join(root, 'etc/passwd'), 'root:x:0:0::/root:/bin/sh\n');
  writeFileSync(join(root, 'etc/machine-id'), `${'1'.repeat(32)}\n`);
  for (const folder of new Set(['/usr', ...folders])) mount(folder, '--bind', '-o', 'ro', folder);

  mount('/dev', '-t', 'tmpfs', '-o', 'mode=755', 'tmpfs');
  const devices = ['null', 'zero', 'full', 'random', 'urandom', 'tty'];
  execute('cp', '-a', ...devices.map((name) => `/dev/${name}`), join(root, 'dev'));
  // The kubelet must be able to open the kernel's log, but has no use for that of the machine.
  symlinkSync('null', join(root, 'dev/kmsg'));

  mount('/proc', '-t', 'proc', 'proc');
  // The settings of the network belong to its namespace, so they stay writable.
  for (const path of ['/proc/sys', '/proc/sys/net']) mount(path, '--bind', root + path);
  mount('/proc/sys', '-o', 'remount,bind,ro');
  for (const [name, value] of Object.entries(KERNEL_SETTINGS)) {
    const file = join(root, 'etc', name.replaceAll('/', '.'));
    writeFileSync(file, `${value}\n`);
    mount(`/proc/sys/${name}`, '--bind', '-o', 'ro', file);
  }

  mount('/sys', '-t', 'sysfs', '-o', 'ro', 'sysfs');
  mount(CGROUPS, '-t', 'tmpfs', 'tmpfs');
  for (const { controllers, mountPoint } of hierarchies()) {
    mount(mountPoint, '-t', 'cgroup', '-o', controllers.replace(/^name=/, 'none,name='), 'cgroup');
    // Controllers that share a hierarchy are also looked up by their single names.
    for (const name of controllers.includes(',') ? controllers.split(',') : []) {
      symlinkSync(controllers, join(root, CGROUPS, name));
    }
  }
}

const NAMESPACES = ['mnt', 'pid', 'net', 'uts', 'ipc', 'cgroup'];

/** Identifies the namespaces of this process. */
export const namespaces = (): readonly string[] =>
  NAMESPACES.map((name) => readlinkSync(`/proc/self/ns/${name}`));

/**
 * Moves this process into a new root folder, which has /usr and `folders` read-only at their usual paths. It throws before it changes anything
 * if the process shares one of the namespaces `outer`, and afterwards if the containment has a hole.
 */
export function enterOwnRoot(outer: readonly string[], folders: readonly string[]): void {
  assert.ok(isInSandbox() && outer.length === NAMESPACES.length, 'Call runContained first.');
  for (const own of namespaces()) assert.ok(!outer.includes(own), `${own} is shared`);
  const root = join(tmpdir(), 'root');
  buildRoot(root, folders);
  execute('pivot_root', root, join(root, 'old'));
  process.chdir('/');
  Object.assign(process.env, { HOME: '/root', TMPDIR: '/tmp' });
  execute('umount', '--lazy', '/old');
  // The runtime requires shared mounts. These are shared only with its containers, because the sandbox has made all mounts private.
  execute('mount', '--make-rshared', '/');
  execute('hostname', HOST_NAME);

  for (const path of ['/usr', '/sys', ...folders]) {
    assert.throws(
      () => {
        accessSync(path, constants.W_OK);
      },
      /EROFS/,
      `${path} is writable`,
    );
  }
  assert.match(readFileSync('/proc/self/mountinfo', 'utf8'), / \/proc\/sys ro,/);
  assert.equal(execFileSync('ip', ['route', 'show'], { encoding: 'utf8' }), '');
}
