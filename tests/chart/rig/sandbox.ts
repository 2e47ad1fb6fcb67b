/** The rig changes the network and mounts file systems, so it runs in namespaces of its own. They vanish with it, and so do all its processes. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MARKER = 'KV_RIG_SANDBOX';
const UNSHARE = ['--net', '--mount', '--pid', '--fork', '--mount-proc', '--kill-child'];

/** Whether this user may create the namespaces, and the kernel has the devices and the file system that pods need. */
export function canSandbox(): boolean {
  const probe = [
    'ip link add pods type bridge',
    'ip link add one type veth peer name two',
    'grep -qw overlay /proc/filesystems',
    'test -e /proc/1/task/1/children',
  ].join(' && ');
  const run = (): number | null => spawnSync('unshare', [...UNSHARE, 'sh', '-c', probe]).status;
  return process.getuid?.() === 0 && run() === 0;
}

export const isInSandbox = (): boolean => process.env[MARKER] === '1' && process.pid === 1;

/**
 * Returns at once inside the sandbox. Outside, it runs this program again inside one, and exits with its code. The sandbox has no route to
 * other machines, so download and pack everything before. Its temporary folder is deleted at the end, unless `KV_RIG_KEEP` is set.
 * `wrapper` is a command that runs the sandbox.
 */
export async function enterSandbox(
  args: readonly string[] = process.argv.slice(2),
  wrapper: readonly string[] = [],
): Promise<void> {
  if (isInSandbox()) return;
  if (!canSandbox()) throw new Error('The rig needs root, unshare, ip, bridges and overlayfs.');
  const folder = mkdtempSync(join(tmpdir(), 'kv-rig-'));
  const program = [process.execPath, ...process.execArgv, process.argv[1] ?? '', ...args];
  const child = spawn(
    'setpriv',
    ['--pdeathsig=KILL', ...wrapper, 'unshare', ...UNSHARE, ...program],
    {
      stdio: 'inherit',
      env: { ...process.env, [MARKER]: '1', TMPDIR: folder },
    },
  );
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill('SIGKILL'));
  const [code] = (await once(child, 'exit')) as [number | null];
  if (process.env['KV_RIG_KEEP'] === undefined) {
    rmSync(folder, { recursive: true, force: true, maxRetries: 20 });
  } else {
    process.stdout.write(`The logs and volumes are in ${folder}.\n`);
  }
  process.exit(code ?? 1);
}
