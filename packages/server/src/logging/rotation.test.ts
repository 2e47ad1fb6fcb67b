/**
 * Tests that rotated log files are named, compressed and deleted as lumberjack does it, and that lines for the journal
 * reach it or else stderr.
 */
import { mkdtempSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Journal } from './journal.js';
import { RotatingFile } from './rotating-file.js';
import { backupName } from './rotation.js';
import type { LogRotation } from './rotation.js';

const DAY_MS = 86_400_000;
const rotation: LogRotation = {
  bytesMax: 10,
  ageDaysMax: 0,
  backupsMax: 0,
  localTime: false,
  compress: false,
};

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'kv-rotation-'));
});
afterEach(() => {
  rmSync(directory, { recursive: true, force: true });
});

/**
 * Writes `count` lines of six bytes, each of which fills a whole log file, and returns the names of the files that
 * exist afterwards.
 */
async function write(count: number, more: Partial<LogRotation> = {}): Promise<readonly string[]> {
  let nowMs = 10 * DAY_MS;
  const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
  const file = new RotatingFile(join(directory, 'logs/etcd.log'), { ...rotation, ...more }, clock);
  for (let n = 0; n < count; n++, nowMs += 1000) file.write(Buffer.from(`line${String(n)}\n`));
  await file.settled();
  file.close();
  return readdirSync(join(directory, 'logs')).toSorted();
}

describe('a log file', () => {
  it('that is full is kept under the time at which the next one begins', async () => {
    const files = await write(3);
    expect(files).toEqual([
      'etcd-1970-01-11T00-00-01.000.log',
      'etcd-1970-01-11T00-00-02.000.log',
      'etcd.log',
    ]);
    const texts = files.map((name) => readFileSync(join(directory, 'logs', name), 'utf8'));
    expect(texts).toEqual(['line0\n', 'line1\n', 'line2\n']);
    expect(statSync(join(directory, 'logs/etcd.log')).mode & 0o777).toBe(0o600);
  });

  it('is continued by the next process, whatever its length', async () => {
    await write(1);
    const [old = '', ...others] = await write(1);
    expect(others).toEqual(['etcd.log']);
    expect(readFileSync(join(directory, 'logs', old), 'utf8')).toBe('line0\n');
  });

  it('is deleted when there are enough newer ones, and files with other names stay', async () => {
    await write(1);
    writeFileSync(join(directory, 'logs/etcd-notes.log'), '');
    expect(await write(5, { backupsMax: 2 })).toHaveLength(4);
  });

  it('is deleted when it is too old', async () => {
    await write(1);
    const old = join(directory, 'logs/etcd-1970-01-02T00-00-00.000.log');
    writeFileSync(old, '');
    const files = await write(2, { ageDaysMax: 7 });
    expect(files).toHaveLength(3);
    expect(files).not.toContain('etcd-1970-01-02T00-00-00.000.log');
  });

  it('does not become too old through a jump of the clock', async () => {
    let wallMs = 10 * DAY_MS;
    const clock = { wallMs: () => wallMs, monotonicMs: () => 0 };
    const file = new RotatingFile(
      join(directory, 'etcd.log'),
      { ...rotation, ageDaysMax: 7 },
      clock,
    );
    for (const jumpMs of [0, 0, 30 * DAY_MS]) {
      wallMs += jumpMs;
      file.write(Buffer.from('line0\n'));
      await file.settled();
    }
    file.close();
    expect(readdirSync(directory)).toHaveLength(3);
  });

  it('is compressed if that is configured', async () => {
    const [first = '', ...others] = await write(2, { compress: true });
    expect([first, ...others]).toEqual(['etcd-1970-01-11T00-00-01.000.log.gz', 'etcd.log']);
    expect(gunzipSync(readFileSync(join(directory, 'logs', first))).toString()).toBe('line0\n');
  });

  it('has local time in its name when that is wanted', () => {
    const local = new Date(2030, 0, 31, 12, 5, 6, 7).getTime();
    expect(backupName('/x/a.b.log', local, true)).toBe('/x/a.b-2030-01-31T12-05-06.007.log');
    expect(backupName('log', Date.UTC(2030, 0, 1), false)).toBe('log-2030-01-01T00-00-00.000');
  });
});

describe('the journal', () => {
  it('gets each line with its priority, and stderr what it does not get', async () => {
    const path = join(directory, 'journal');
    let received = '';
    const server = createServer((socket) => {
      socket.setEncoding('utf8').on('data', (text: string) => {
        received += text;
        if (received.includes('two')) socket.destroy();
      });
    });
    await new Promise<void>((resolve) => server.listen(path, resolve));
    const otherwise: string[] = [];
    const journal = new Journal({
      path,
      identifier: 'etcd',
      otherwise: (line) => void otherwise.push(line),
    });
    journal.write('info', 'one\n');
    journal.write('fatal', 'two\tlines\nin one\n');
    await vi.waitFor(() => {
      expect(received).toBe('etcd\n\n6\n1\n0\n0\n0\n<6>one\n<2>two\tlines in one\n');
    });
    await vi.waitFor(() => {
      journal.write('warn', 'three\n');
      expect(otherwise).toContain('three\n');
    });
    server.close();
  });

  it('that is not connected yet when the process ends leaves its lines to stderr', () => {
    const path = join(directory, 'journal');
    const server = createServer().listen(path);
    const otherwise: string[] = [];
    const journal = new Journal({
      path,
      identifier: 'etcd',
      otherwise: (line) => void otherwise.push(line),
    });
    journal.write('fatal', 'last words\n');
    journal.flush();
    expect(otherwise).toEqual(['last words\n']);
    journal.close();
    server.close();
  });

  it('that does not exist is named', () => {
    const options = {
      path: join(directory, 'none'),
      identifier: 'etcd',
      otherwise: () => undefined,
    };
    expect(() => new Journal(options)).toThrow(/none: connect: no such file or directory/);
  });
});
