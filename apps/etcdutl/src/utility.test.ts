import { Progress } from '@kv/ctl/grammar';
import { expect, it } from 'vitest';
import { logTo } from './utility.js';

it('hides the credentials of URLs in the log, also inside a list', () => {
  let said = '';
  const io = { stderr: (text: string) => (said += text) };
  logTo(io as never, 'info', 'added', { one: 'http://u:secret@a:1', all: ['http://u:secret@b:1'] });
  expect(said).toContain('{"one": "http://***@a:1", "all": ["http://***@b:1"]}');
});

it('erases the line of progress before a line of the log', () => {
  const written: string[] = [];
  const io = { drawsProgress: true, stderr: (text: string) => void written.push(text) };
  using progress = new Progress(io);
  progress.begin('reading', 2);
  progress.add(1);
  logTo(io as never, 'warn', 'first');
  logTo(io as never, 'warn', 'second');
  expect(written.map((text) => text.replace(/^\S+\t/, ''))).toEqual([
    '\r\x1b[Kreading: 50%',
    '\r\x1b[K',
    'warn\tkvutl\tfirst\n',
    'warn\tkvutl\tsecond\n',
  ]);
});
