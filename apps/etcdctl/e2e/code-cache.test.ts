/** Goal: a bad code cache costs only time, and one that another user could have written never runs. Method: real processes, and a planted cache. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CodeCache } from '@kv/cli/code-cache';
import { KVCTL, need, needs } from '@kv/harness';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';

const BUNDLE = fileURLToPath(new URL('../dist/bundle/kvctl.js', import.meta.url));
const NOBODY = 65_534;
let home: string;

beforeEach(() => {
  home = fs.mkdtempSync(join(tmpdir(), 'kv-code-cache-'));
  vi.stubEnv('NODE_COMPILE_CACHE', undefined);
  vi.stubEnv('XDG_CACHE_HOME', home);
});

afterEach(() => {
  vi.unstubAllEnvs();
  fs.rmSync(home, { recursive: true });
});

const kvctl = (...args: string[]): string =>
  execFileSync(process.execPath, [KVCTL, ...args], {
    env: { XDG_CACHE_HOME: home },
    encoding: 'utf8',
  });

function cacheFile(): string {
  const folder = join(home, 'kvctl/code');
  const names = fs.readdirSync(folder);
  expect(names).toHaveLength(1);
  return join(folder, names[0] ?? '');
}

const stamp = (): bigint => fs.statSync(cacheFile(), { bigint: true }).ctimeNs;

function plant(source = fs.readFileSync(BUNDLE)): void {
  CodeCache.ofUser(BUNDLE, source)?.write({ code: Buffer.from('planted'), imported: [] });
}

test('is written by the first run, and again only by a command that uses more modules', () => {
  const output = kvctl('version');
  const first = stamp();
  expect(kvctl('version')).toBe(output);
  expect(stamp()).toBe(first);
  kvctl('put', '--help');
  expect(stamp()).not.toBe(first);
  expect(fs.statSync(cacheFile()).mode & 0o777).toBe(0o600);
});

test.each([
  ['empty', () => Buffer.alloc(0)],
  ['cut short', (bytes: Buffer) => bytes.subarray(0, bytes.length >> 1)],
  ['damaged', (bytes: Buffer) => Buffer.from(bytes).fill(0x55, 4096, 8192)],
])('is replaced if it is %s', (_name, damage) => {
  const output = kvctl('version');
  const damaged = damage(fs.readFileSync(cacheFile()));
  fs.writeFileSync(cacheFile(), damaged);
  expect(kvctl('version')).toBe(output);
  expect(fs.readFileSync(cacheFile()).equals(damaged)).toBe(false);
});

test('leaves no part of a file that it cannot write whole', needs(need.posix()), () => {
  const limited = ['-c', 'ulimit -f 8; exec "$@"', 'sh', process.execPath, KVCTL, 'version'];
  const output = execFileSync('/bin/sh', limited, { env: { XDG_CACHE_HOME: home } });
  expect(output.toString()).toContain('kvctl version');
  expect(fs.readdirSync(join(home, 'kvctl/code'))).toEqual([]);
});

test.each([{ HOME: '' }, { HOME: '.', XDG_CACHE_HOME: 'caches' }])(
  'is not written into the working directory with %j',
  (env) => {
    execFileSync(process.execPath, [KVCTL, 'version'], { cwd: home, env });
    expect(fs.readdirSync(home)).toEqual([]);
  },
);

const isRead = (): boolean =>
  CodeCache.ofUser(BUNDLE, fs.readFileSync(BUNDLE))?.read() !== undefined;

test('is not read if it belongs to another source of the same length', () => {
  plant();
  expect(isRead()).toBe(true);
  plant(fs.readFileSync(BUNDLE).fill(' ', 0, 1));
  expect(isRead()).toBe(false);
});

test.each([
  ['file', cacheFile],
  ['folder', () => dirname(cacheFile())],
])('is not read if another user could have written its %s', (_name, find) => {
  plant();
  const path = find();
  const { mode } = fs.statSync(path);
  for (const others of [0o020, 0o002]) {
    fs.chmodSync(path, mode | others);
    expect(isRead()).toBe(false);
  }
  fs.chmodSync(path, mode);
  expect(isRead()).toBe(true);
});

test("is not read if its file or its folder is another user's", needs(need.root()), () => {
  plant();
  for (const path of [cacheFile(), dirname(cacheFile())]) {
    fs.chownSync(path, NOBODY, NOBODY);
    expect(isRead()).toBe(false);
    fs.chownSync(path, 0, 0);
    expect(isRead()).toBe(true);
  }
});

test("root leaves nothing in another user's home", needs(need.root()), () => {
  fs.chownSync(home, NOBODY, NOBODY);
  expect(kvctl('version')).toContain('kvctl version');
  expect(fs.readdirSync(home)).toEqual([]);
});
