/** Lets a test declare what it needs: `test('joins etcd', needs(need.etcd()), async () => {})`. A skip without a reason fails the run. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { isLong } from './campaign.js';
import { isInstalled } from './commands.js';
import { canHoldSyncs } from './faulty-disk.js';
import { mountLoopDisk } from './loop-disk.js';
import { createMemoryCgroup } from './memory-cgroup.js';
import { etcdPath, REFERENCE_VERSION, releasePath } from './programs.js';
import { mountSmallDisk } from './small-disk.js';

/** The reason why a test cannot run on this machine, or undefined if it can. */
export type SkipReason = string | undefined;

export interface SkipOptions {
  readonly skip?: true;
  readonly meta?: object;
}

/** Returns options for `test` or `describe`, which skip it for the first reason. The summary of the run prints that reason. */
export function needs(...reasons: readonly SkipReason[]): SkipOptions {
  const skipReason = reasons.find((reason) => reason !== undefined);
  return skipReason === undefined ? {} : { skip: true, meta: { skipReason } };
}

export const need = {
  /** `otherwise` is a clause such as "the C library is not glibc". */
  that(holds: boolean, otherwise: string): SkipReason {
    return holds ? undefined : otherwise;
  },
  /** For another program or its data. A quick test must need none. */
  available(name: string, isAvailable: boolean): SkipReason {
    return need.that(isAvailable, `${name} is not available`);
  },
  /** Each name is looked up on the PATH, unless it is an absolute path. */
  programs(...names: readonly string[]): SkipReason {
    const missing = names.find((name) => !isInstalled(name));
    return missing && need.available(missing, false);
  },
  etcd(version: string = REFERENCE_VERSION): SkipReason {
    const names = ['etcd', 'etcdctl', 'etcdutl'] as const;
    return need.available(
      `etcd ${version}`,
      names.every((name) => existsSync(etcdPath(name, version))),
    );
  },
  /** One of our releases, by default the latest. */
  release(commit?: string): SkipReason {
    return need.available('a build of an earlier release', existsSync(releasePath('etcd', commit)));
  },
  /** For a test that runs only on request. */
  variable(name: string): SkipReason {
    return need.that(!['', '0'].includes(process.env[name] ?? ''), `${name} is not set`);
  },
  /** For a long comparison, which runs only with more effort than CI has. */
  longRun(): SkipReason {
    return need.that(isLong, 'KV_EFFORT is not above 1');
  },
  root(): SkipReason {
    return need.that(process.getuid?.() === 0, 'the tests do not run as root');
  },
  linux(): SkipReason {
    const files = ['/proc/locks', '/proc/net/tcp', '/proc/self/io', '/proc/self/smaps_rollup'];
    return need.that(
      process.platform === 'linux' && files.every(existsSync),
      'the system is not Linux with a complete /proc',
    );
  },
  diskFaults(): SkipReason {
    return need.that(
      canHoldSyncs(),
      'holding syncs needs a C compiler and Linux 5.19 with seccomp',
    );
  },
  /** For a test that uses a Unix shell, signals, file modes or Unix sockets. */
  posix(): SkipReason {
    return need.that(process.platform !== 'win32', 'the system is Windows');
  },
  /** For a loopback address other than 127.0.0.1, which is the only one that macOS has for IPv4. */
  async address(host: string): Promise<SkipReason> {
    const server = createServer();
    try {
      await once(server.listen(0, host), 'listening');
      return undefined;
    } catch {
      return `the machine lacks the address ${host}`;
    } finally {
      server.close();
    }
  },
  memoryCgroup(): SkipReason {
    using cgroup = createMemoryCgroup(1);
    return need.that(cgroup !== undefined, 'a cgroup with a memory limit cannot be created');
  },
  loopDisk(): SkipReason {
    using disk = mountLoopDisk(16);
    return need.that(disk !== undefined, 'a power cut needs root, mkfs.ext4 and a loop device');
  },
  smallDisk(): SkipReason {
    using disk = mountSmallDisk(1);
    return need.that(disk !== undefined, 'a small tmpfs cannot be mounted');
  },
};
