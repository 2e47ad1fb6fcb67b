import { expect, it } from 'vitest';
import { logTo } from './utility.js';

it('hides the credentials of URLs in the log, also inside a list', () => {
  let said = '';
  const io = { stderr: (text: string) => (said += text) };
  logTo(io as never, 'info', 'added', { one: 'http://u:secret@a:1', all: ['http://u:secret@b:1'] });
  expect(said).toContain('{"one": "http://***@a:1", "all": ["http://***@b:1"]}');
});
