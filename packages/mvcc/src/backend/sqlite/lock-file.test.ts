/** Goal: a lock excludes other processes whatever else its holder does with the file. Method: small programs that try to take it. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LockFile } from './lock-file.js';

function lockPath(): string {
  const folder = mkdtempSync(join(tmpdir(), 'kv-lock-'));
  onTestFinished(() => {
    rmSync(folder, { recursive: true });
  });
  return join(folder, 'db.lock');
}

/** Takes only SQLite's POSIX lock, prints the result, and keeps the lock until its input ends. */
const RELEASED = `
  const Database = require(${JSON.stringify(createRequire(import.meta.url).resolve('better-sqlite3'))});
  try {
    globalThis.database = new Database(process.argv[1], { timeout: 0 });
    database.pragma('journal_mode = MEMORY');
    database.exec('BEGIN EXCLUSIVE');
    console.log('locked');
  } catch (error) {
    console.log(error.code);
  }
  process.stdin.resume();`;

const tryAsReleased = (path: string): string =>
  spawnSync(process.execPath, ['-e', RELEASED, path], { encoding: 'utf8' }).stdout.trim();

const inUse = expect.objectContaining({ code: 'in-use' }) as Error;

it('excludes an earlier release, also after its holder has read the lock file', () => {
  const path = lockPath();
  const lock = LockFile.acquire(path);
  readFileSync(path);
  expect(() => LockFile.acquire(path)).toThrow(inUse);
  expect(tryAsReleased(path)).toBe('SQLITE_BUSY');
  lock.release();
  lock.release();
  expect(tryAsReleased(path)).toBe('locked');
});

it('is refused while an earlier release holds it, and is free once that has been killed', async () => {
  const path = lockPath();
  const holder = spawn(process.execPath, ['-e', RELEASED, path]);
  onTestFinished(() => void holder.kill('SIGKILL'));
  expect(String(await once(holder.stdout, 'data'))).toBe('locked\n');
  expect(() => LockFile.acquire(path)).toThrow(inUse);
  holder.kill('SIGKILL');
  await once(holder, 'exit');
  LockFile.acquire(path).release();
});

it('lends a reserved lock to one caller at a time, and keeps it until both have released it', () => {
  const path = lockPath();
  const reservation = LockFile.reserve(path);
  expect(LockFile.isHeldHere(path)).toBe(false);
  expect(() => LockFile.reserve(path)).toThrow(inUse);
  LockFile.acquire(path).release();
  expect(tryAsReleased(path)).toBe('SQLITE_BUSY');
  const lock = LockFile.acquire(path);
  expect(() => LockFile.acquire(path)).toThrow(inUse);
  reservation.release();
  expect(tryAsReleased(path)).toBe('SQLITE_BUSY');
  lock.release();
  LockFile.reserve(path).release();
  expect(tryAsReleased(path)).toBe('locked');
});
