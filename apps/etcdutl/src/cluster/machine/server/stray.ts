/** Finds the members that run on this machine by their open stores, and stops one that no install has started. */
import { existsSync, readdirSync, readFileSync, readlinkSync, statSync } from 'node:fs';
import { systemClock } from '@kv/base';
import { followLinks } from '@kv/mvcc/offline';
import { failure } from '../../../utility.js';
import { pause, type Stray } from '../machine.js';
import { hasSystemd, systemctl } from './systemd.js';

export interface MemberProcess {
  readonly pid: number;
  /** As the process sees it. */
  readonly dataDir: string;
  /** etcd locks its database itself, and has no lock file beside it. */
  readonly isOurs: boolean;
}

const STOP_MS_MAX = 90_000;
/** The parents that do not start a child again. */
const PASSIVE_PARENT = /^(\w*sh|sudo|su|nohup|setsid|setpriv|runuser|tmux.*|screen|sshd.*)$/i;

/** A process may exit at any time. */
function orNothing<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

export const procFile = (pid: number, name: string): string =>
  orNothing(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';

export function memberProcesses(): MemberProcess[] {
  const pids = readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number);
  return pids.flatMap((pid) => {
    const stores = (orNothing(() => readdirSync(`/proc/${pid}/fd`)) ?? [])
      .map((fd) => orNothing(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? '')
      .filter((path) => /\/member\/snap\/db(\.lock)?$/.test(path));
    const [store] = stores;
    if (store === undefined || pid === process.pid) return [];
    const dataDir = store.replace(/\/member\/snap\/db(\.lock)?$/, '');
    return [{ pid, dataDir, isOurs: stores.some((path) => path.endsWith('.lock')) }];
  });
}

const identityOf = (path: string): string | undefined =>
  orNothing(() => {
    const { dev, ino } = statSync(path);
    return `${dev} ${ino}`;
  });

/** Returns the unit that runs the process, if there is one. Throws if something else would start it again. */
export function unitOf(pid: number): string | undefined {
  const cgroup = procFile(pid, 'cgroup');
  if (identityOf(`/proc/${pid}/root/`) !== identityOf('/')) {
    const kind = cgroup.includes('kubepods')
      ? 'a Pod, such as a static Pod of kubeadm'
      : 'a container';
    throw failure(
      `the member runs in ${kind}. "kvutl cluster" manages only members that run directly on a machine`,
    );
  }
  const parent = Number(/^PPid:\s*(\d+)/m.exec(procFile(pid, 'status'))?.[1] ?? 0);
  const unit = hasSystemd()
    ? /\/system\.slice\/(?:.*\/)?([^/]+\.service)$/m.exec(cgroup)?.[1]
    : undefined;
  // A member that was started in a session of sshd or cron is in their unit, which must not be stopped.
  const mainPid = unit && Number(systemctl('show', '--property=MainPID', '--value', '--', unit));
  const parentName = procFile(parent, 'comm').trim();
  const isPassive = parent <= 1 || PASSIVE_PARENT.test(parentName);
  if (mainPid === pid || (mainPid === parent && isPassive && !parentName.startsWith('sshd')))
    return unit;
  if (isPassive) return undefined;
  throw failure(
    `the member runs under ${parentName}, which would start it again. Run it from a unit of systemd first`,
  );
}

async function terminate(pid: number): Promise<void> {
  const isAlive = (): boolean =>
    existsSync(`/proc/${pid}`) && !/^State:\s*Z/m.test(procFile(pid, 'status'));
  const deadlineMs = systemClock.monotonicMs() + STOP_MS_MAX;
  if (isAlive()) process.kill(pid, 'SIGTERM');
  while (isAlive()) {
    if (systemClock.monotonicMs() > deadlineMs)
      throw failure(`the member's process ${pid} does not stop. End it, and repeat the command`);
    await pause();
  }
}

export function findStray(dataDir: string): Stray | undefined {
  const found = memberProcesses().find(
    (each) => followLinks(each.dataDir) === followLinks(dataDir),
  );
  if (found === undefined) return undefined;
  const unit = unitOf(found.pid);
  return {
    async stop() {
      if (unit === undefined) await terminate(found.pid);
      else systemctl('disable', '--now', '--', unit);
    },
  };
}
