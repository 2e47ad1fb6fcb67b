/** Goal: a store works while the system refuses threads, and uses them again afterwards. Method: replace `Worker`, because root is exempt from the real limit. */
import { copyFileSync, mkdtempDisposableSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, expect, it, vi } from 'vitest';
import { keyFromText, MvccStore, SqliteBackend } from '../../index.js';

const threads = process.getBuiltinModule('node:worker_threads');
const system = { refuses: true, refusals: 0, started: [] as string[] };

// `@kv/threads` is loaded by Node and not by vitest, so a mocked module would not reach it.
Object.assign(threads, {
  Worker: class extends threads.Worker {
    constructor(...args: ConstructorParameters<typeof threads.Worker>) {
      if (system.refuses) {
        system.refusals += 1;
        throw Object.assign(new Error('EAGAIN'), { code: 'ERR_WORKER_INIT_FAILED' });
      }
      super(...args);
      system.started.push(String(args[0]).replace(/.*\/|\..s$/g, ''));
    }
  },
});
syncBuiltinESMExports();

afterEach(() => {
  expect(system.refusals).toBeGreaterThan(0);
  Object.assign(system, { refuses: true, refusals: 0, started: [] });
  vi.restoreAllMocks();
});

const put = (store: MvccStore, key: string): unknown =>
  store.write((changes) => {
    changes.put(keyFromText(key), Buffer.alloc(100));
  });

it('checkpoints, opens a snapshot and builds its index without a thread', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-refused-'));
  const [path, copy] = [join(folder.path, 'db'), join(folder.path, 'copy')];
  await using store = await MvccStore.open(await SqliteBackend.open(path));
  put(store, 'a');
  await store.checkpoint();
  // The copy lacks the WAL, so it has the write only if the checkpoint has moved it.
  copyFileSync(path, copy);
  const limits = { readAheadRecordsMin: 0 };
  await using copied = await MvccStore.open(await SqliteBackend.openImage(copy), { limits });
  expect(copied.revision).toBe(store.revision);
});

it('installs a snapshot without a thread', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-refused-'));
  const [path, copy] = [join(folder.path, 'db'), join(folder.path, 'copy')];
  const limits = { readAheadRecordsMin: 1 };
  await using store = await MvccStore.open(await SqliteBackend.open(path), { limits });
  put(store, 'a');
  put(store, 'b');
  await store.checkpoint();
  const { revision } = store;
  copyFileSync(path, copy);
  put(store, 'c');
  await store.install(await store.prepare(copy, await SqliteBackend.openImage(copy)));
  expect(store.revision).toBe(revision);
});

it('starts its threads once the limit is gone', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-refused-'));
  const backend = await SqliteBackend.open(join(folder.path, 'db'));
  await using store = await MvccStore.open(backend);
  await backend.writeInThread();
  put(store, 'a');
  await store.checkpoint();
  system.refuses = false;
  put(store, 'b');
  await store.checkpoint();
  expect(system.started).toEqual(['worker']);
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 5000);
  put(store, 'c');
  await store.checkpoint();
  expect(system.started).toEqual(['worker', 'writer']);
});
