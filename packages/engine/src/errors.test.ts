/** Only the code `corrupt` leads to a repair. The texts are those of RocksDB and LevelDB after a flipped bit. */
import { expect, it } from 'vitest';
import { storeError } from './errors.js';

it.each([
  [
    'corrupt',
    'Failed to load persisted column family options for "data": Invalid argument: Extra option not recognized: enabld_thread_tracking',
  ],
  ['corrupt', 'Database failed to open: IO error: data/MANIGEST-000002: No such file or directory'],
  ['io', 'Corruption: IO error: While pread offset 0 len 53: data/000033.sst: Input/output error'],
  ['io', 'Database failed to open: IO error: data/LOCK: Permission denied'],
  ['io', 'Failed to load persisted column family options for "data": IO error: Permission denied'],
])('reports %s for: %s', (code, text) => {
  expect(storeError(new Error(text), '/db', 'opening it').code).toBe(code);
});
