import type * as Fs from 'node:fs';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger } from '@kv/base';
import type { AuditRecord } from '@kv/member';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { openAuditFile } from './audit-file.js';

const disk = vi.hoisted(() => ({ freeBytes: Infinity }));
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof Fs>();
  const writeSync = (file: number, bytes: Buffer, at: number): number => {
    const length = Math.min(bytes.length - at, disk.freeBytes);
    if (length === 0) throw new Error('ENOSPC');
    disk.freeBytes -= length;
    return fs.writeSync(file, bytes, at, length);
  };
  return { ...fs, writeSync };
});

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'audit-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true });
});

const record: AuditRecord = {
  user: 'ann',
  address: '10.0.0.1:5',
  method: 'etcdserverpb.KV/Put',
  keys: ['a\n'],
  names: [],
  revision: 7,
  outcome: 'ok',
};

it('a record is a line, in a file for its owner alone that is continued', () => {
  const path = join(directory, 'audit.log');
  const ports = { clock: { wallMs: () => 0 }, logger: silentLogger };
  openAuditFile(path, ports).record(record);
  openAuditFile(path, ports).record({ ...record, user: undefined });
  const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
  const ts = '1970-01-01T00:00:00.000Z';
  expect(lines.map((line): unknown => JSON.parse(line))).toEqual([
    { ts, ...record },
    { ts, ...record, user: undefined },
  ]);
  expect(statSync(path).mode & 0o777).toBe(0o600);
});

it.each([false, true])('a torn line does not damage the next one (restart: %s)', (restarts) => {
  const path = join(directory, 'audit.log');
  const logged = vi.fn();
  const ports = { clock: { wallMs: () => 0 }, logger: { ...silentLogger, log: logged } };
  const log = openAuditFile(path, ports);
  disk.freeBytes = 10;
  for (let n = 0; n < 3; n++) log.record(record);
  disk.freeBytes = Infinity;
  (restarts ? openAuditFile(path, ports) : log).record(record);
  const [torn, next = '', end] = readFileSync(path, 'utf8').split('\n');
  expect([torn?.length, JSON.parse(next), end]).toMatchObject([10, record, '']);
  expect(logged.mock.calls).toEqual([
    ['error', 'the audit log could not be written', { error: 'ENOSPC' }],
    ...(restarts ? [] : [['warn', 'writing to the audit log has resumed', { 'lost-records': 3 }]]),
  ]);
});

it('a full file is kept under the time at which the next one begins', () => {
  let nowMs = 0;
  const path = join(directory, 'audit.log');
  const clock = { wallMs: () => (nowMs += 1000) };
  const log = openAuditFile(path, { clock, logger: silentLogger, bytesMax: 400 });
  for (let revision = 1; revision <= 5; revision++) log.record({ ...record, revision });
  const files = readdirSync(directory).toSorted();
  expect(files).toEqual([
    'audit.log',
    'audit.log.1970-01-01T00-00-03.000Z',
    'audit.log.1970-01-01T00-00-05.000Z',
  ]);
  const all = files.map((file) => readFileSync(join(directory, file), 'utf8')).join('');
  expect(all.match(/"revision":\d/g)?.toSorted()).toEqual(
    [1, 2, 3, 4, 5].map((n) => `"revision":${n}`),
  );
});

it('a path that cannot be written is named', () => {
  const path = join(directory, 'absent', 'audit.log');
  const ports = { clock: { wallMs: () => 0 }, logger: silentLogger };
  expect(() => openAuditFile(path, ports)).toThrow(
    `--audit-log: open ${path}: no such file or directory`,
  );
});

it.each([
  [2, ['7', '8']],
  [0, ['1', '2', '3', '4', '5', '6', '7', '8']],
])('with keep %i, the oldest full files are deleted and no other file', async (keep, kept) => {
  const path = join(directory, 'audit.log');
  writeFileSync(`${path}.mine`, '');
  let nowMs = 0;
  const ports = { clock: { wallMs: () => nowMs }, logger: silentLogger, bytesMax: 1, keep };
  const log = openAuditFile(path, ports);
  for (; nowMs <= 8; nowMs++) log.record(record);
  const full = kept.map((ms) => `audit.log.1970-01-01T00-00-00.00${ms}Z`);
  await vi.waitFor(() => {
    expect(readdirSync(directory).toSorted()).toEqual(['audit.log', ...full, 'audit.log.mine']);
  }, 60_000);
});

it('no record is lost when files fill in one millisecond, or when the operator moves the file', () => {
  const path = join(directory, 'audit.log');
  const log = openAuditFile(path, {
    clock: { wallMs: () => 0 },
    logger: silentLogger,
    bytesMax: 1,
  });
  for (let n = 0; n < 3; n++) log.record(record);
  expect(readdirSync(directory)).toHaveLength(3);
  rmSync(path);
  log.record({ ...record, revision: 99 });
  expect(readFileSync(path, 'utf8')).toContain('"revision":99');
});
