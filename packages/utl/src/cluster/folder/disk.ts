/** A cluster's folder on the disk, and the lock that keeps two commands from changing it at once. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { errorOf } from '@kv/base';
import { syncDirectoryNow, systemCode } from '@kv/base/files';
import { textOfFile } from '@kv/wire';
import { failure, Hint } from '../../utility.js';
import type { Files } from './ports.js';

function makeFolder(path: string): void {
  if (existsSync(path)) return;
  if (dirname(path) !== path) makeFolder(dirname(path));
  mkdirSync(path, { mode: 0o700, recursive: true });
  syncDirectoryNow(dirname(path));
}

/** Node's error for a failed write names no file. */
function writing(path: string, work: () => void): void {
  try {
    work();
  } catch (error) {
    throw failure(
      `cannot write ${path}: ${errorOf(error).message}`,
      new Hint(
        'the folder may be half written. Remove the cause, and repeat this command before you copy or install anything.',
      ),
    );
  }
}

export function diskFiles(dir: string): Files {
  return {
    read(path) {
      try {
        return textOfFile(readFileSync(join(dir, path)));
      } catch (error) {
        if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) return undefined;
        throw error;
      }
    },
    write(path, text) {
      // The draft is at the top, so that a crash leaves no stray key in a folder that is copied to a machine.
      const [draft, target] = [join(dir, '.draft'), join(dir, path)];
      writing(target, () => {
        makeFolder(dirname(target));
        rmSync(draft, { force: true });
        writeFileSync(draft, text, { mode: 0o600, flag: 'wx', flush: true });
        renameSync(draft, target);
        syncDirectoryNow(dirname(target));
      });
    },
    remove(path) {
      rmSync(join(dir, path), { force: true });
      syncDirectoryNow(dirname(join(dir, path)));
    },
    list: () => readdirSync(dir).filter((name) => !name.startsWith('.') && name !== 'lost+found'),
  };
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return systemCode(error) === 'EPERM';
  }
}

/**
 * Each process announces itself before it looks for others, so two can never both proceed. The folder is created if necessary, and removed
 * again if nothing was written into it.
 */
export function lockFolder(dir: string): Disposable {
  const isNew = !existsSync(dir);
  const own = join(dir, `.lock-${process.pid}`);
  writing(dir, () => {
    makeFolder(dir);
    writeFileSync(own, '');
  });
  const release = (): void => {
    rmSync(own, { force: true });
    if (isNew && readdirSync(dir).length === 0) rmdirSync(dir);
  };
  for (const name of readdirSync(dir)) {
    const pid = Number(/^\.lock-(\d+)$/.exec(name)?.[1] ?? process.pid);
    if (pid === process.pid) continue;
    if (isRunning(pid)) {
      release();
      const hint = new Hint(
        `wait for it. If that process is not kvutl, delete ${join(dir, name)}.`,
      );
      throw failure(`process ${pid} is changing ${dir}`, hint);
    }
    rmSync(join(dir, name), { force: true });
  }
  return { [Symbol.dispose]: release };
}
