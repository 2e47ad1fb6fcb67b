/** `@kv/base/mounts`: tells whether a file system is mounted on Linux. It reads only the kernel's table, so a dead file server cannot block it. */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** Stands for the mount point of a folder that should be shared, although no mount of it is known. */
export const UNKNOWN_MOUNT = 'unknown';

export interface Mount {
  readonly id: string;
  readonly parentId: string;
  readonly device: string;
  /** The folder of the file system that appears at `point`. */
  readonly root: string;
  readonly point: string;
  /** The kind of file system, such as `ext4` or `nfs4`. */
  readonly type: string;
}

/** The kernel's table and /etc/fstab write a space in a path as `\040`. */
export const unescapeMountPath = (text: string): string =>
  text.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(parseInt(octal, 8)));

/** Parses the format of proc_pid_mountinfo(5). By default, it reads the mounts of this process. */
export function readMounts(text: string = readFileSync('/proc/self/mountinfo', 'utf8')): Mount[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [id = '', parentId = '', device = '', root = '', point = ''] = line.split(' ');
      return {
        id,
        parentId,
        device,
        root: unescapeMountPath(root),
        point: unescapeMountPath(point),
        type: / - (\S+)/.exec(line)?.[1] ?? '',
      };
    });
}

/** systemd's `ReadWritePaths=` mounts a folder onto itself. That makes an empty mount point look mounted, although nothing else appears there. */
function showsWhatItCovers(mount: Mount, mounts: readonly Mount[]): boolean {
  const parent = mounts.find(({ id }) => id === mount.parentId && id !== mount.id);
  if (parent?.device !== mount.device) return false;
  return mount.root === posix.join(parent.root, posix.relative(parent.point, mount.point));
}

/** `point` is an absolute path without links. */
export function isMounted(point: string, mounts: readonly Mount[] = readMounts()): boolean {
  const path = posix.resolve(point);
  return (
    path === '/' || mounts.some((each) => each.point === path && !showsWhatItCovers(each, mounts))
  );
}
