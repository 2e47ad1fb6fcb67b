/** Goal: lines that a stalled reader of stderr costs are counted, and spoil no later line. Method: mock the pipe. */
import type * as Fs from 'node:fs';
import { expect, it, vi } from 'vitest';
import { openLogger } from './json-logger.js';
import { droppedLogLines, openSink } from './sink.js';

const pipe = vi.hoisted(() => ({ text: '', room: 0 }));

vi.mock('node:fs', async (original) => ({
  ...(await original<typeof Fs>()),
  writeSync(_: number, bytes: Buffer): number {
    if (pipe.room === 0) throw Object.assign(new Error('EAGAIN'), { code: 'EAGAIN' });
    const taken = bytes.subarray(0, pipe.room);
    pipe.text += taken.toString();
    pipe.room -= taken.length;
    return taken.length;
  },
}));

it('counts torn and dropped lines', () => {
  Object.assign(pipe, { text: '', room: 6 });
  const sink = openSink(['stderr']);
  for (const line of ['one\n', 'two\n', 'three\n']) sink.write(line);
  pipe.room = 100;
  for (const line of ['four\n', 'five\n']) sink.write(line);
  expect([pipe.text, droppedLogLines()]).toEqual(['one\ntw\nfour\nfive\n', 2]);
});

it.each([
  ["EMFILE: too many open files, open 'a'", 'ulimit -n'],
  ['spawn /opt/kv/lib/node EAGAIN', 'ulimit -u'],
  ['write EAGAIN', undefined],
])('logs "%s" with the limit %s', (text, limit) => {
  Object.assign(pipe, { text: '', room: 10_000 });
  openLogger({ level: 'info', format: 'json', outputs: ['stderr'] }).log('warn', 'failed', {
    error: new Error(text),
  });
  expect(/ulimit -\w/.exec(pipe.text)?.[0]).toBe(limit);
});
