/** Stands in for a container runtime: one process as PID 1, with the image as its root, in the pod's network and as the pod's user. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { run, type Output } from '@kv/harness';
import type { Variables } from './environment.js';
import type { Image } from './images.js';
import { quoted } from './network.js';
import type { SecurityContext } from './objects.js';

export interface Mount {
  readonly source: string;
  readonly target: string;
  readonly isFile: boolean;
  readonly isReadOnly: boolean;
}

export interface ContainerOptions {
  /** A new folder for the files that the container writes outside its volumes. */
  readonly folder: string;
  readonly logFile: string;
  readonly image: Image;
  readonly hostname: string;
  readonly networkFile: string;
  readonly mounts: readonly Mount[];
  readonly variables: Variables;
  readonly command: readonly string[];
  readonly security: SecurityContext;
}

const DEVICES: readonly Mount[] = ['null', 'zero', 'random', 'urandom'].map((name) => ({
  source: `/dev/${name}`,
  target: `/dev/${name}`,
  isFile: true,
  isReadOnly: false,
}));

/** The commands that assemble the root folder. They run in the container's own mount namespace. */
function mountCommands({ folder, image, mounts, security }: ContainerOptions): string[] {
  const root = join(folder, 'root');
  const layers = `lowerdir=${image.root},upperdir=${folder}/upper,workdir=${folder}/work`;
  const ofImage = Object.entries(image.folders ?? {}).map(([target, source]) => {
    return { source, target, isFile: false, isReadOnly: true };
  });
  const binds = [...DEVICES, ...ofImage, ...mounts]
    .toSorted((a, b) => a.target.length - b.target.length)
    .flatMap(({ source, target, isFile, isReadOnly }) => {
      const place = quoted(join(root, target));
      const parent = quoted(dirname(join(root, target)));
      return [
        ...(isFile ? [`[ -d ${parent} ] || mkdir -p ${parent}`, `: >>${place}`] : []),
        `mount -o bind,X-mount.mkdir${isReadOnly ? ',ro' : ''} ${quoted(source)} ${place}`,
      ];
    });
  return [
    `mount -t overlay -o ${quoted(layers)} overlay ${quoted(root)}`,
    `mount -t proc -o X-mount.mkdir proc ${quoted(join(root, 'proc'))}`,
    ...binds,
    ...(security.readOnlyRootFilesystem === true
      ? [`mount -o remount,bind,ro ${quoted(root)}`]
      : []),
  ];
}

/** The result of a command that had no container to run in. */
export const notRun = (stderr: string): Output => ({ code: -1, signal: null, stdout: '', stderr });

export class Container {
  /** Resolves with the exit code, which is not 0 after a kill. */
  readonly exited: Promise<number>;
  readonly #options: ContainerOptions;
  readonly #parent: ChildProcess;

  constructor(options: ContainerOptions) {
    this.#options = options;
    const { folder, hostname, networkFile } = options;
    for (const name of ['root', 'upper/dev', 'work']) {
      mkdirSync(join(folder, name), { recursive: true });
    }
    symlinkSync('/proc/self/fd', join(folder, 'upper/dev/fd'));
    const script = [
      `echo ${quoted(hostname)} >/proc/sys/kernel/hostname`,
      ...mountCommands(options),
      `exec ${this.#inRoot(options.command).map(quoted).join(' ')}`,
    ].join('\n');
    const unshare = ['unshare', '--mount', '--uts', '--pid', '--fork', '--kill-child'];
    const log = openSync(options.logFile, 'a');
    this.#parent = spawn('nsenter', [`--net=${networkFile}`, ...unshare, 'sh', '-ec', script], {
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.exited = once(this.#parent, 'exit').then(([code]) => (code as number | null) ?? 137);
  }

  /** As in a real container, PID 1 ignores SIGTERM until it has a handler for it. */
  signal(signal: 'SIGTERM' | 'SIGKILL'): void {
    const pid = this.#pid();
    try {
      if (pid !== undefined) process.kill(pid, signal);
      else if (signal === 'SIGKILL') this.#parent.kill(signal);
    } catch (error) {
      // The process may have exited this instant.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }

  /** Runs a further command in the container, as `kubectl exec` does. */
  exec(command: readonly string[]): Promise<Output> {
    const pid = this.#pid();
    if (pid === undefined) return Promise.resolve(notRun('no container is running'));
    const enter = [`--target=${pid}`, '--net', '--mount', '--uts', '--pid'];
    return run('nsenter', [...enter, ...this.#inRoot(command)]);
  }

  #pid(): number | undefined {
    const { pid = 0, exitCode, signalCode } = this.#parent;
    if (exitCode !== null || signalCode !== null) return undefined;
    const child = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
    return child === '' ? undefined : Number(child);
  }

  #inRoot(command: readonly string[]): readonly string[] {
    const { folder, image, hostname, variables, security } = this.#options;
    const { runAsUser = 0, runAsGroup = 0, fsGroup = runAsGroup } = security;
    const env = [...variables].map(([name, value]) => `${name}=${value}`);
    return [
      ...['setpriv', '--no-new-privs', 'env', '-i', ...image.env, `HOSTNAME=${hostname}`, ...env],
      ...['/usr/sbin/chroot', `--userspec=+${runAsUser}:+${runAsGroup}`, `--groups=+${fsGroup}`],
      join(folder, 'root'),
      ...command,
    ];
  }
}
