/** Finds the file systems that a member's folders should be on, and whether they are mounted. */
import { spawnSync } from 'node:child_process';
import { lstatSync, readlinkSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { systemCode } from '@kv/base/files';
import {
  isMounted,
  readMounts,
  unescapeMountPath,
  UNKNOWN_MOUNT,
  type Mount,
} from '@kv/base/mounts';
import { isInside } from '@kv/mvcc/offline';
import type { MachineProblem } from '../../model/machine-report.js';
import { PRIVATE_DATA_DIR, type Places } from '../../model/places.js';
import { configOf, mayLackBackupTarget, type Settings } from '../../model/settings.js';
import { dataFolders } from '../data.js';
import { deleteFiles, readIfPresent, replaceFiles } from '../files.js';

/** The daemon does not use its backup folder while nothing is mounted at this path. */
export const MOUNT_VARIABLE = 'KV_BACKUP_MOUNT';

const LINKS_MAX = 40;
/** How long a plan and a report wait for a file server. */
const PLAN_MS_MAX = 15_000;
const REPORT_MS_MAX = 3000;
/** A look at these file systems blocks while their server is away. */
const MAY_BLOCK = /^(nfs|cifs|smb|ceph|fuse|9p|lustre|autofs)/;

export interface MountTables {
  readonly mounts: readonly Mount[];
  /** The text of /etc/fstab. */
  readonly fstab: string;
}

const presentTables = (): MountTables => ({
  mounts: readMounts(),
  fstab: readIfPresent('/etc/fstab')?.toString() ?? '',
});

function listedPoints(fstab: string): string[] {
  return fstab.split('\n').flatMap((line) => {
    const [source = '#', point = ''] = line.trim().split(/\s+/).map(unescapeMountPath);
    // A folder that is mounted onto itself has the same files without the mount.
    return source.startsWith('#') || !point.startsWith('/') || source === point
      ? []
      : [resolve(point)];
  });
}

/** Follows the links in a path, but touches nothing at or below `points`. */
function realPath(path: string, points: readonly string[], linksLeft = LINKS_MAX): string {
  if (path === '/') return path;
  const real = join(realPath(dirname(path), points, linksLeft), basename(path));
  if (linksLeft === 0 || points.some((point) => point !== '/' && isInside(point, real)))
    return real;
  if (lstatSync(real, { throwIfNoEntry: false })?.isSymbolicLink() !== true) return real;
  return realPath(resolve(dirname(real), readlinkSync(real)), points, linksLeft - 1);
}

/** Returns the innermost mount point above a folder, among those that are mounted, listed in /etc/fstab, or in `known`. The root does not count. */
export function mountPointOf(
  folder: string,
  { mounts, fstab }: MountTables,
  known: readonly string[] = [],
): string | undefined {
  const mounted = mounts.map(({ point }) => point).filter((point) => isMounted(point, mounts));
  const points = mounts.filter(({ type }) => MAY_BLOCK.test(type)).map(({ point }) => point);
  const listed = listedPoints(fstab).map((point) => realPath(point, points));
  const path = realPath(resolve(folder), points);
  return [...mounted, ...known, ...listed]
    .filter((point) => point !== '/' && isInside(point, path))
    .sort((a, b) => b.length - a.length)[0];
}

/** A share that was mounted by hand is in no table once it is missing, so each install records the mount point that it has seen. */
const recordPath = (places: Places): string => join(places.control, 'backup-mount');

export function recordBackupMount(places: Places, point: string | undefined): void {
  if (point === undefined) deleteFiles([recordPath(places)]);
  else replaceFiles([{ path: recordPath(places), content: point, mode: 0o600 }]);
}

/** Returns the mount point of the backup's folder, or undefined if that is on the root file system or is no folder. */
export function backupMountOf(
  settings: Settings,
  places: Places,
  tables: MountTables = presentTables(),
): string | undefined {
  const { backupTarget = '' } = configOf(settings);
  if (!backupTarget.startsWith('/')) return undefined;
  const chosen = settings.get(MOUNT_VARIABLE);
  if (chosen !== undefined) return ['', '/', UNKNOWN_MOUNT].includes(chosen) ? undefined : chosen;
  const recorded = readIfPresent(recordPath(places))?.toString();
  return mountPointOf(backupTarget, tables, recorded ? [recorded] : []);
}

/**
 * A small member need not have the share. If its folder is on no mount, it is either an empty stand-in, or the real one because this machine is
 * the file server. Only the contents can tell, so the daemon gets `UNKNOWN_MOUNT`, unless the operator has chosen a value.
 */
export const mayBeUnshared = (settings: Settings): boolean =>
  settings.has(MOUNT_VARIABLE)
    ? settings.get(MOUNT_VARIABLE) === UNKNOWN_MOUNT
    : mayLackBackupTarget(settings);

/** Another process asks the file server, because a call into a dead mount would block this one for ever. */
function responds(point: string, limitMs: number): boolean {
  const { error, status } = spawnSync('stat', ['-f', point], {
    stdio: 'ignore',
    timeout: limitMs,
    killSignal: 'SIGKILL',
  });
  return status === 0 || systemCode(error) === 'ENOENT';
}

/** Returns a clause that says why the backup's mount cannot be used now, or undefined if it can. */
export function backupMountTrouble(
  point: string | undefined,
  limitMs: number = PLAN_MS_MAX,
): string | undefined {
  if (point === undefined) return undefined;
  // autofs mounts a share only when somebody looks at it.
  if (!isMounted(point)) responds(point, limitMs);
  const mounts = readMounts();
  const subject = `${point}, which holds the backup,`;
  if (!isMounted(point, mounts)) return `${subject} is not mounted`;
  const mayBlock = mounts.some((each) => each.point === point && MAY_BLOCK.test(each.type));
  return mayBlock && !responds(point, limitMs) ? `${subject} does not respond` : undefined;
}

export function missingDataMounts(settings: Settings, places: Places): string[] {
  const tables = presentTables();
  // Only systemd's link leads to the private data directory, and the link may not exist yet.
  const points = [PRIVATE_DATA_DIR, ...dataFolders(settings, places)].flatMap(
    (folder) => mountPointOf(folder, tables) ?? [],
  );
  return [...new Set(points)].filter((point) => !isMounted(point, tables.mounts));
}

export function missingMounts(settings: Settings, places: Places): MachineProblem[] {
  const problems = missingDataMounts(settings, places).map((point): MachineProblem => ({
    code: 'data-mount-missing',
    text: `${point}, which holds the data, is not mounted`,
  }));
  const text = backupMountTrouble(backupMountOf(settings, places), REPORT_MS_MAX);
  return text === undefined ? problems : [...problems, { code: 'backup-mount-missing', text }];
}
