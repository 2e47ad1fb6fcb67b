/** Goal: an old Node gets an error before the addon can crash it. */
import { expect, test, vi } from 'vitest';
import { lockWriter } from './writer-lock.js';

test('a Node that is too old is refused', () => {
  using versions = vi.spyOn(process, 'versions', 'get');
  versions.mockReturnValue({ ...process.versions, node: '20.20.2' });
  expect(() => lockWriter('missing')).toThrow('Node 20.20.2 is too old');
});
