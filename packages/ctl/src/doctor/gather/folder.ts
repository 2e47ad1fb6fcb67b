/** Finds out what the cluster's folder knows. Its machines are reached through kvutl, which lies above this package and so runs as a process. */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { OLD_MACHINES_MS } from '@kv/base/recipe';
import { shellWord } from '@kv/base/shell';
import { kvutlCommand } from '../../kvutl.js';
import { clusterOf } from '../judge/cluster.js';
import type { Facts, FolderFacts, FolderStatus } from '../judge/facts.js';

/** `status` limits its own waits, except that an operator may have to type a passphrase for ssh. */
const STATUS_MS_MAX = 120_000;

/** Returns undefined if kvutl is missing, fails, or is of a release that prints something else. */
function statusOf(path: string, isInteractive: boolean): FolderStatus | undefined {
  const [program, ...first] = kvutlCommand();
  const args = [...first, 'cluster', 'status', '--write-out=json', '--', path];
  const { stdout } = spawnSync(program, args, {
    stdio: [isInteractive ? 'inherit' : 'ignore', 'pipe', 'ignore'],
    encoding: 'utf8',
    timeout: STATUS_MS_MAX,
    windowsHide: true,
  });
  try {
    const status = JSON.parse(stdout) as FolderStatus;
    return status.format === 1 && status.members.every((each) => 'peerUrl' in each)
      ? status
      : undefined;
  } catch {
    return undefined;
  }
}

/** Whether the cluster has begun again of late, so that a machine may have writes that it lacks. */
function hasBegunAgain(path: string, nowMs: number): boolean {
  try {
    const { members, predecessors = [] } = JSON.parse(
      readFileSync(join(path, 'cluster.json'), 'utf8'),
    ) as { members: { isEvicted?: true }[]; predecessors?: { timeMs: number }[] };
    return (
      members.some(({ isEvicted }) => isEvicted) ||
      predecessors.some(({ timeMs }) => nowMs - timeMs < OLD_MACHINES_MS)
    );
  } catch {
    return false;
  }
}

/** `path` is the folder of the cluster, or of one of its users. While all members respond, the machines usually have nothing to add, so a healthy cluster costs no login. */
export function folderFacts(path: string, facts: Facts, isInteractive: boolean): FolderFacts {
  if (!existsSync(join(path, 'cluster.json'))) return { dir: 'DIR' };
  const { hasQuorum, absent } = clusterOf(facts);
  const isSilent = facts.endpoints.some(
    ({ isGiven, failure, now }) => isGiven && (failure ?? now.status.failure),
  );
  const isWhole =
    hasQuorum && absent.length === 0 && !isSilent && !hasBegunAgain(path, facts.nowMs);
  // cmd.exe does not understand single quotes, so a plain path of Windows stays bare.
  const dir = /^[\w:.\\-]+$/.test(path) ? path : shellWord(path);
  return { dir, status: isWhole ? undefined : statusOf(path, isInteractive) };
}
