import type { EtcdUrl } from '@kv/base';
import { expect, it } from 'vitest';
import { shareDescriptors } from './descriptors.js';

const listenClientUrls = [{ port: 1 }, { port: 2 }, { port: undefined }] as EtcdUrl[];

it.each([
  ['sqlite', 0, 1024, 150],
  ['leveldb', 0, 1024, 150],
  ['rocksdb', 0, 256, 246],
  ['rocksdb', 0, 1024, 310],
  ['rocksdb', 0, 1_048_576, 16_566],
  ['sqlite', 16, 1024, 406],
] as const)(
  'on %s with %i I/O threads, reserves of %i files %i',
  (engine, ioThreads, limit, reserved) => {
    expect(shareDescriptors(limit, engine, { ioThreads, listenClientUrls })).toEqual({
      reserved,
      clientsMax: limit - reserved,
    });
  },
);

it('refuses a limit that the reserve uses up', () => {
  expect(() => shareDescriptors(256, 'sqlite', { ioThreads: 16, listenClientUrls })).toThrow(
    'limit 256, recommended more than 406',
  );
});
