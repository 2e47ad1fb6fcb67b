/**
 * A real file system, ext4 in an image file on a loop device, whose power a test can cut. Mounting it requires root.
 *
 * The image has what the kernel has sent to the device, and lacks what is only in the page cache. A copy of it is therefore the disk after a
 * power cut. The kernel can also shut a file system down with an ioctl, but on a wrong descriptor that would stop the machine's own disk.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, renameSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { succeed } from './commands.js';
import { temporaryDirectory } from './directory.js';
import { eventually } from './eventually.js';
import { releaseOnExit } from './leftovers.js';
import type { Member } from './member.js';

/**
 * With `loop`, the kernel frees the device when the file system is unmounted. The other options keep ext4 from writing what no program has
 * synced: on a timer, after a rename or a truncation, and to initialize its tables.
 */
const MOUNT_OPTIONS = 'loop,commit=3600,noauto_da_alloc,noinit_itable';
const MKFS_OPTIONS = ['-q', '-b4096', '-Elazy_journal_init=1'];
/** The position of the number of unfinished requests in a block device's `stat` file. */
const IN_FLIGHT_FIELD = 8;
/** The same for the sectors that were written, which always count 512 bytes. */
const WRITTEN_SECTORS_FIELD = 6;

export interface LoopDisk extends Disposable {
  readonly path: string;
  /** Writes the page cache back, and returns the bytes that the device has received since it was mounted. */
  writtenBytes(): number;
  /**
   * Kills the members that use this disk, and mounts it again without the writes that had not reached the device. The members are killed
   * before this returns its promise, so calls for several disks in one `Promise.all` cut them together.
   */
  cutPower(...members: readonly Member[]): Promise<void>;
}

const execute = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: 'utf8', stdio: 'pipe' }).trim();

function countersOf(mountPoint: string): string {
  const device = execute('findmnt', '--noheadings', '--output=SOURCE', '--mountpoint', mountPoint);
  return readFileSync(`/sys/block/${basename(device)}/stat`, 'utf8').trim();
}

/** Throws if the device was in use meanwhile, because the copy could then have a later write without an earlier one. */
function copyIdleImage(mountPoint: string, image: string, copy: string): void {
  const before = countersOf(mountPoint);
  execute('cp', image, copy);
  if (before.split(/\s+/)[IN_FLIGHT_FIELD] !== '0' || countersOf(mountPoint) !== before) {
    throw new Error(`the device of ${mountPoint} was in use while its image was copied`);
  }
}

/** Mounts an empty disk, or returns undefined if this machine does not allow that. Dispose of it after its members. */
export function mountLoopDisk(mebibytes: number): LoopDisk | undefined {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return undefined;
  const directory = temporaryDirectory();
  const path = join(directory.path, 'disk');
  const image = join(directory.path, 'image');
  const copy = join(directory.path, 'copy');
  mkdirSync(path);
  const mount = (): void => void execute('mount', '-t', 'ext4', '-o', MOUNT_OPTIONS, image, path);
  const remove = (): void => {
    forget();
    // A member that was just killed may still have files open.
    if (statSync(path).dev !== statSync(directory.path).dev) execute('umount', '--lazy', path);
    directory.remove();
  };
  const forget = releaseOnExit(remove);
  try {
    execute('truncate', `--size=${mebibytes}M`, image);
    execute('mkfs.ext4', ...MKFS_OPTIONS, image);
    mount();
  } catch {
    remove();
    return undefined;
  }
  return {
    path,
    writtenBytes() {
      execute('sync', '--file-system', path);
      return 512 * Number(countersOf(path).split(/\s+/)[WRITTEN_SECTORS_FIELD]);
    },
    async cutPower(...members) {
      await Promise.all(members.map((member) => member.kill()));
      await eventually(() => {
        copyIdleImage(path, image, copy);
      });
      // The unmount writes the page cache to the old image. It fails until the members' helper processes have exited too.
      await eventually(() => succeed('umount', [path]));
      renameSync(copy, image);
      mount();
    },
    [Symbol.dispose]: remove,
  };
}
