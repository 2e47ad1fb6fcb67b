/** Finds out what the cluster's folder knows. Its machines are reached through kvutl, which lies above this package and so runs as a process. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fieldsOf, parseJson } from '@kv/base';
import { shellWord } from '@kv/base/shell';
import { FLAG_AGAINST_DEBUGGER } from '@kv/base/signals';
import { clusterOf } from '../judge/cluster.js';
import type { Facts, FolderFacts, FolderStatus } from '../judge/facts.js';

/** `status` limits its own waits, except that an operator may have to type a passphrase for ssh. */
const STATUS_MS_MAX = 120_000;

export interface FolderAccess {
  /** The folder of the cluster, or of one of its users. */
  readonly path: string;
  /** The main module of kvutl. The file may be missing, because kvctl can be installed alone. */
  readonly kvutl: string | undefined;
  readonly isInteractive: boolean;
}

/** Returns undefined if `status` fails, or comes from a release that prints something else. */
function statusOf({ path, kvutl, isInteractive }: FolderAccess): FolderStatus | undefined {
  if (kvutl === undefined || !existsSync(kvutl)) return undefined;
  const { stdout, error } = spawnSync(
    process.execPath,
    [FLAG_AGAINST_DEBUGGER, kvutl, 'cluster', 'status', '--write-out=json', '--', path],
    {
      stdio: [isInteractive ? 'inherit' : 'ignore', 'pipe', 'ignore'],
      encoding: 'utf8',
      timeout: STATUS_MS_MAX,
      windowsHide: true,
    },
  );
  const status = error === undefined ? parseJson(stdout) : undefined;
  const { format, members } = fieldsOf(status);
  const hasUrls = Array.isArray(members) && members.every((each) => 'peerUrl' in fieldsOf(each));
  return format === 1 && hasUrls ? (status as FolderStatus) : undefined;
}

/** While all members respond, the machines have nothing to add, so a healthy cluster costs no login. */
export function folderFacts(access: FolderAccess, facts: Facts): FolderFacts {
  const { path } = access;
  if (!existsSync(join(path, 'cluster.json'))) return { dir: 'DIR' };
  const { hasQuorum, absent } = clusterOf(facts);
  const isSilent = facts.endpoints.some(
    ({ isGiven, failure, now }) => isGiven && (failure ?? now.status.failure),
  );
  const isWhole = hasQuorum && absent.length === 0 && !isSilent;
  // cmd.exe does not understand single quotes, so a plain path of Windows stays bare.
  const dir = /^[\w:.\\-]+$/.test(path) ? path : shellWord(path);
  return { dir, status: isWhole ? undefined : statusOf(access) };
}
