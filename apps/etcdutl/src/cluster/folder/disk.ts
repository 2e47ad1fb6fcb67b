/** A cluster's folder on the disk, and the lock that keeps two commands from changing it at once. */
import {
  closeSync,
  copyFileSync,
  existsSync,
  fsyncSync,
  linkSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { errorOf } from '@kv/base';
import { replaceFileNow, syncDirectoryNow, systemCode } from '@kv/base/files';
import { system } from '@kv/base/system';
import { textOfFile } from '@kv/wire';
import { failure, Hint } from '../../utility.js';
import { DESCRIPTION_FILE } from '../model/description.js';
import type { Files } from './ports.js';

export const isClusterFolder = (dir: string): boolean => existsSync(join(dir, DESCRIPTION_FILE));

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

function linkOrCopy(from: string, to: string): void {
  try {
    linkSync(from, to);
  } catch {
    // Not every file system has hard links.
    copyFileSync(from, to);
    const file = openSync(to, 'r+');
    fsyncSync(file);
    closeSync(file);
  }
}

const isBinary = (path: string): boolean => path.endsWith('.crl');

/** Returns the text that stands for this file in a draft. */
export function draftTextOf(path: string, bytes: Buffer): string {
  try {
    return isBinary(path) ? bytes.toString('base64') : textOfFile(bytes, path);
  } catch (error) {
    throw failure(errorOf(error).message);
  }
}

const modeOf = (path: string): number => statSync(path, { throwIfNoEntry: false })?.mode ?? 0;

export function diskFiles(dir: string): Files {
  const replace = (path: string, create: (draft: string) => void): void => {
    // The draft is at the top, so that a crash leaves no stray key in a folder that is copied to a machine.
    const [draft, target] = [join(dir, '.draft'), join(dir, path)];
    writing(target, () => {
      makeFolder(dirname(target));
      replaceFileNow(target, create, draft);
    });
  };
  const unlessMissing = <T>(read: () => T): T | undefined => {
    try {
      return read();
    } catch (error) {
      if (['ENOENT', 'ENOTDIR'].includes(systemCode(error) ?? '')) return undefined;
      throw error;
    }
  };
  return {
    read(path) {
      const bytes = unlessMissing(() => readFileSync(join(dir, path)));
      return bytes && draftTextOf(join(dir, path), bytes);
    },
    write(path, text) {
      const bytes = Buffer.from(text, isBinary(path) ? 'base64' : 'utf8');
      replace(path, (draft) => {
        writeFileSync(draft, bytes, { mode: 0o600, flag: 'wx', flush: true });
      });
    },
    link(from, to) {
      replace(to, (draft) => {
        linkOrCopy(join(dir, from), draft);
      });
    },
    remove(path) {
      rmSync(join(dir, path), { force: true });
      syncDirectoryNow(dirname(join(dir, path)));
    },
    list: (folder = '') =>
      (unlessMissing(() => readdirSync(join(dir, folder))) ?? []).filter(
        (name) => !name.startsWith('.') && name !== 'lost+found',
      ),
    isExposed: (path) =>
      system.hasFileModes && (modeOf(dir) & 0o001) !== 0 && (modeOf(join(dir, path)) & 0o004) !== 0,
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
