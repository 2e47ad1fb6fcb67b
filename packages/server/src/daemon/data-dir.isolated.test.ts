// Goal: directories that the daemon makes are still there after power loss. Method: record which directories node:fs is asked to
// flush, for it is the only place where that shows.
import type * as fs from 'node:fs';
import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { need, needs } from '@kv/harness';
import type { Member } from '@kv/member';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { autoCertificate } from '../tls/auto-tls.js';
import { inspectDataDir, prepareDataDir } from './data-dir.js';
import { saveLeaseTimes } from './lease-times.js';
import { PERMISSION_HINT } from './start-error.js';

const { opened, flushed } = vi.hoisted(() => ({
  opened: new Map<number, string>(),
  flushed: [] as string[],
}));

vi.mock('node:fs', async (importOriginal) => {
  const real = await importOriginal<typeof fs>();
  return {
    ...real,
    // The tests may run as root, whom no mode keeps out.
    readdirSync: (path: string) => {
      if (path.endsWith('forbidden')) throw Object.assign(new Error('EACCES'), { code: 'EACCES' });
      return real.readdirSync(path);
    },
    chmodSync: (path: string, mode: number) => {
      const isFixed = path.endsWith('share');
      real.chmodSync(path, isFixed ? 0o777 : mode);
      if (isFixed) throw Object.assign(new Error('EPERM'), { code: 'EPERM' });
    },
    openSync: (path: string, flags: string) => {
      const descriptor = real.openSync(path, flags);
      opened.set(descriptor, path);
      return descriptor;
    },
    fsyncSync: (descriptor: number) => {
      flushed.push(opened.get(descriptor) ?? '');
      real.fsyncSync(descriptor);
    },
  };
});

const silent = { enabled: () => false, log: () => undefined };
let root = '';
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'kv-etcd-'));
  flushed.length = 0;
});
afterEach(() => {
  rmSync(root, { recursive: true, force: true });
});

it('data directory and log folder are private, and the names of both are flushed', () => {
  prepareDataDir(join(root, 'a', 'data'), join(root, 'log'), silent);
  expect(flushed.map((path) => relative(root, path))).toEqual(['', 'a', '']);
  expect(statSync(join(root, 'a', 'data')).mode & 0o777).toBe(0o700);
  expect(statSync(join(root, 'log')).mode & 0o777).toBe(0o700);
});

it('a log folder that takes no file is named', needs(need.linux()), () => {
  expect(() => {
    prepareDataDir(join(root, 'data'), '/proc', silent);
  }).toThrow('cannot write to WAL directory: open /proc/.touch: ');
});

it('a directory that this user may not read gets a hint about permissions', () => {
  expect(() => inspectDataDir(join(root, 'forbidden'), '', silent)).toThrow(
    expect.objectContaining({ hint: PERMISSION_HINT }),
  );
});

it("warns if etcd's kept files are all that is left in the directory", () => {
  const log = vi.fn();
  mkdirSync(join(root, 'member.etcd'));
  inspectDataDir(root, '', { ...silent, log });
  expect(log.mock.calls).toEqual([
    ['warn', expect.stringContaining('starts without data'), expect.anything()],
  ]);
  mkdirSync(join(root, 'member'));
  inspectDataDir(root, '', { ...silent, log });
  expect(log).toHaveBeenCalledTimes(1);
});

it('the names of a self-signed certificate, its key and their folders are flushed', async () => {
  const directory = join(root, 'a', 'b');
  await autoCertificate({ directory, hosts: [], alsoClient: false, validityYears: 1 }, silent);
  expect(flushed).toEqual([root, join(root, 'a'), directory, directory]);
});

it('the name of the saved lease times is flushed before one of these leases is extended', () => {
  const member: Pick<Member, 'remainingLeaseTimes' | 'beforeExtendingLease'> = {
    remainingLeaseTimes: () => ({ term: 1, remainingMs: new Map([[1n, 1000]]) }),
    beforeExtendingLease: (listener) => {
      listener(1n);
    },
  };
  mkdirSync(join(root, 'member', 'snap'), { recursive: true });
  saveLeaseTimes(member as Member, root, silent);
  // Once for the save, and once for the extension.
  expect(flushed).toEqual([join(root, 'member'), join(root, 'member')]);
});

it('warns, and goes on, if the volume refuses to make the data directory private', () => {
  const log = vi.fn();
  prepareDataDir(join(root, 'share'), '', { enabled: () => true, log });
  expect(log).toHaveBeenCalledWith('warn', 'check file permission', expect.anything());
});
