/**
 * Makes `node:fs` refuse what Windows refuses. `packages/base/README.md` lists the rules and their sources. The open files are read from
 * `/proc`, so those of SQLite and of other threads count too. Those of other processes do not.
 */
import fs from 'node:fs';
import type { FileHandle } from 'node:fs/promises';
import { resolve } from 'node:path';
import { REFUSED_BY_WINDOWS } from './environment.js';
import { guard, systemError, wrap, type Check } from './guard.js';

// These are the functions from before `/proc` is hidden.
const { readdirSync, readFileSync } = fs;
const { O_APPEND, O_NOFOLLOW, O_RDWR, O_WRONLY } = fs.constants;
const UV_FS_O_EXLOCK = 0x1000_0000;

interface OpenFile {
  readonly path: string;
  readonly flags: number;
}

function describe(descriptor: unknown): OpenFile | undefined {
  const link = `/proc/self/fd/${String(descriptor)}`;
  try {
    const path = fs.readlinkSync(link);
    const info = readFileSync(`/proc/self/fdinfo/${String(descriptor)}`, 'latin1');
    const flags = Number.parseInt(/flags:\s*(\d+)/.exec(info)?.[1] ?? '', 8);
    // Another thread may have reused the descriptor in between.
    return fs.readlinkSync(link) === path
      ? { path: path.replace(/ \(deleted\)$/, ''), flags }
      : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the open files at or below a path. */
const openAt = (path: unknown): readonly OpenFile[] =>
  readdirSync('/proc/self/fd')
    .flatMap((descriptor) => describe(descriptor) ?? [])
    .filter((file) => `${file.path}/`.startsWith(`${resolve(String(path))}/`));

const isFolder = (path: unknown): boolean =>
  fs.existsSync(String(path)) && fs.lstatSync(String(path)).isDirectory();

function refuse(code: string, call: string, path: unknown): Error {
  fs.writeSync(2, `${REFUSED_BY_WINDOWS} ${call} because of ${String(path)}\n`);
  return systemError(code, call, path);
}

/** libuv lets others rename or delete a file that it has open, but SQLite does not. Only SQLite opens its files with O_NOFOLLOW. */
function checkMovable(call: string, path: unknown): Error | undefined {
  const obstacle = openAt(path).find(
    (file) => file.path !== resolve(String(path)) || (file.flags & O_NOFOLLOW) !== 0,
  );
  return obstacle && refuse(isFolder(path) ? 'EPERM' : 'EBUSY', call, obstacle.path);
}

const checkSync: Check = (descriptor) => {
  const file = describe(descriptor);
  if (file === undefined || (file.flags & (O_WRONLY | O_RDWR)) !== 0) return undefined;
  // The refusal for a folder is expected, so it is not printed.
  return (fs.fstatSync(Number(descriptor)).isDirectory() ? systemError : refuse)(
    'EPERM',
    'fsync',
    file.path,
  );
};

const checkTruncate: Check = (descriptor) => {
  const file = describe(descriptor);
  return file !== undefined && (file.flags & O_APPEND) !== 0
    ? refuse('EPERM', 'ftruncate', file.path)
    : undefined;
};

export function followWindowsRules(): void {
  for (const call of ['rm', 'rmdir', 'unlink']) guard(call, (path) => checkMovable(call, path));
  guard('rename', (from, to) =>
    isFolder(to) || openAt(to).length > 0
      ? refuse('EPERM', 'rename', to)
      : checkMovable('rename', from),
  );
  guard('open', (path, flags) =>
    flags === UV_FS_O_EXLOCK && openAt(path).length > 0
      ? systemError('EBUSY', 'open', path)
      : undefined,
  );
  const checks = Object.entries({ sync: checkSync, datasync: checkSync, truncate: checkTruncate });
  for (const [name, check] of checks) guard(`f${name}`, check);
  wrap(fs.promises, 'open', (open) => async (...args) => {
    const file = (await open(...args)) as FileHandle;
    for (const [name, check] of checks) {
      wrap(file, name, (real) => (...rest) => {
        const error = check(file.fd);
        return error === undefined ? real.apply(file, rest) : Promise.reject(error);
      });
    }
    return file;
  });
}
