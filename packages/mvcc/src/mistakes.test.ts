/** Goal: an application's mistake gets an error, and leaves a store that opens whole. Method: examples, and seeded wrong calls on SQLite. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { need, needs } from '@kv/harness';
import { makeMistakes, randomFrom } from '@kv/wire/testing';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  keyFromBytes,
  keyFromText,
  keyToText,
  MvccStore,
  SqliteBackend,
  valueOf,
} from './index.js';
import type { Changes, KeyRange, LeaseId, PausableTxn, Revision } from './index.js';

const NO_LEASE = 0n as LeaseId;
const key = keyFromText('Łódź');
const blue = Buffer.from('blue');

let folder = '';
let backend: SqliteBackend;
let store: MvccStore;

async function open(): Promise<void> {
  backend = await SqliteBackend.open(join(folder, 'db'), { isDraft: true });
  store = await MvccStore.open(backend);
}

async function reopen(): Promise<void> {
  await store.close();
  await open();
}

const pairs = () => store.readNewest().cursor({ type: 'all' }, { keysOnly: false }).next(100);
const contents = (): string[] =>
  pairs().map((kv) => `${keyToText(kv.key)}=${Buffer.from(valueOf(kv)).toString()}`);

function beginPut(): PausableTxn {
  const txn = store.begin();
  txn.beginRequest();
  txn.put(key, Buffer.from('green'), NO_LEASE);
  return txn;
}

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'kv-mvcc-'));
  await open();
  store.write((changes) => {
    changes.put(key, blue);
  });
});
afterEach(async () => {
  await store.close();
  rmSync(folder, { recursive: true });
});

it('keeps keys from text apart, also after a restart', async () => {
  store.write((changes) => {
    for (const text of ['', '一', '伀', '😀']) changes.put(keyFromText(text), blue);
  });
  await reopen();
  expect(contents()).toEqual(['=blue', 'Łódź=blue', '一=blue', '伀=blue', '😀=blue']);
  expect(() => keyFromText('\ud83d')).toThrow('surrogate');
  expect(() => keyToText(keyFromBytes(Buffer.of(0xff)))).toThrow('UTF-8');
});

it('refuses text as a key or a value, and lets the batch go on', () => {
  const txn = beginPut();
  expect(() => txn.put('Łódź' as never, blue, NO_LEASE)).toThrow(/^key must be .*keyFromText/);
  expect(() => txn.put(key, 'red' as never, NO_LEASE)).toThrow(/^value must be a Uint8Array/);
  expect(() => {
    txn.end();
  }).toThrow('call endRequest() first');
  txn.endRequest();
  txn.end();
  expect(contents()).toEqual(['Łódź=green']);
});

it.each<[string, (changes: Changes) => unknown]>([
  [
    'my mistake',
    () => {
      throw new Error('my mistake');
    },
  ],
  [
    'must not be async',
    (changes) =>
      Promise.resolve().then(() => {
        changes.put(key, blue);
      }),
  ],
  ['writes do not nest', () => store.write(() => undefined)],
])('aborts a write with "%s", and stays usable', (message, mistake) => {
  const callback = (changes: Changes): unknown => {
    changes.deleteRange({ type: 'all' });
    return mistake(changes);
  };
  expect(() => store.write(callback)).toThrow(message);
  expect(contents()).toEqual(['Łódź=blue']);
  expect(
    store.write((changes) => {
      changes.put(key, blue);
    }).revision,
  ).toBe(3);
});

it('closes inside a batch, and keeps the writes before it', async () => {
  beginPut();
  await reopen();
  expect(contents()).toEqual(['Łódź=blue']);
});

it('reports ended batches that closing has lost, and releases the file all the same', async () => {
  store.begin().end();
  beginPut();
  await expect(store.close()).rejects.toThrow('lost together with the 1 before it');
  await open();
  expect(contents()).toEqual(['Łódź=blue']);
});

it('shares no value with the application', () => {
  store.write((changes) => {
    const buffer = Buffer.from('red');
    changes.put(key, buffer);
    buffer.fill(0);
  });
  for (const kv of pairs()) valueOf(kv).fill(0);
  expect(contents()).toEqual(['Łódź=red']);
});

it('accepts any revision that a client can send', () => {
  expect(store.compact((2 ** 63) as Revision).type).toBe('future');
  expect(store.read(-(2 ** 63) as Revision).type).toBe('compacted');
});

it.each([1, 2, 3, 4])('opens whole after the mistakes of seed %i', async (seed) => {
  const random = randomFrom(seed);
  const anyKey = () => keyFromText(`ключ${random(9)}`);
  const anyRange = (): KeyRange =>
    random(2) === 0
      ? { type: 'single', key: anyKey() }
      : { type: 'range', start: anyKey(), end: anyKey() };
  const view = store.readNewest();
  const state = () => [
    store.revision,
    store.compactRevision,
    store.consistentIndex,
    store.counts.revisions,
    [...store.bucket('lease').entries()],
  ];
  let txn = store.begin();
  const neverWorked = await makeMistakes(random, 1200, state, {
    openAgain: (maybe) =>
      MvccStore.open(
        maybe('backend', backend),
        maybe('options', { limits: { commitBatchesMax: 9 } }),
      ),
    write: (maybe) =>
      store.write((changes) => {
        changes.put(maybe('key', anyKey()), maybe('value', blue), maybe('lease', NO_LEASE));
      }),
    writeDeletion: (maybe) =>
      store.write(
        maybe('callback', (changes: Changes) => {
          changes.deleteRange(maybe('range', anyRange()));
        }),
      ),
    writeRow: (maybe) =>
      store.write((changes) => {
        changes.bucket(maybe('name', 'lease')).put(maybe('key', blue), maybe('value', blue));
      }),
    begin: () => (txn = store.begin()),
    beginRequest: () => {
      txn.beginRequest();
    },
    put: (maybe) => txn.put(maybe('key', anyKey()), maybe('value', blue), maybe('lease', NO_LEASE)),
    deleteRange: (maybe) => txn.deleteRange(maybe('range', anyRange())),
    putRow: (maybe) => {
      txn.bucket(maybe('name', 'lease')).put(maybe('key', blue), maybe('value', blue));
    },
    deleteRow: (maybe) => {
      txn.bucket('lease').delete(maybe('key', blue));
    },
    setConsistentIndex: (maybe) => {
      txn.setConsistentIndex(
        maybe('at', { index: store.revision + 7, term: 7 }),
        maybe('confState', blue),
      );
    },
    endRequest: () => txn.endRequest(),
    end: () => {
      txn.end();
    },
    compact: (maybe) => (random(2) === 0 ? store : txn).compact(maybe('revision', store.revision)),
    compactSlice: () => store.compactSlice(),
    read: (maybe) => store.read(maybe('at', store.revision)),
    get: (maybe) => view.get(maybe('key', anyKey())),
    count: (maybe) => view.count(maybe('range', anyRange())),
    history: (maybe) =>
      store.history(maybe('query|range', { range: anyRange(), from: store.revision })).next(),
    keys: (maybe) => [
      keyFromText(maybe('text', 'a')),
      keyFromBytes(maybe('bytes', blue)),
      keyToText(maybe('key', key)),
    ],
  });
  expect(neverWorked).toEqual(['openAgain']);
  // These two calls end the last batch, whatever its phase is.
  await makeMistakes(random, 1, state, { endRequest: () => txn.endRequest() });
  await makeMistakes(random, 1, state, {
    end: () => {
      txn.end();
    },
  });
  while (store.compactSlice() === 'more');
  const before = [state(), contents()];
  await reopen();
  expect([state(), contents()]).toEqual(before);
  expect(store.verify()).toEqual([]);
});

it('refuses a lease that would be stored as another', () => {
  const put = (lease: bigint) =>
    store.write((changes) => {
      changes.put(key, blue, lease as LeaseId);
    });
  expect(() => put(2n ** 63n)).toThrow('lease must be a signed 64-bit number');
  expect(pairs()).toMatchObject([{ lease: 0n }]);
  for (const lease of [2n ** 63n - 1n, -(2n ** 63n)]) {
    put(lease);
    expect(pairs()).toMatchObject([{ lease }]);
  }
});

it(
  'refuses a second opening through a symbolic link, in either order',
  needs(need.linux()),
  async () => {
    const link = join(folder, 'link');
    symlinkSync('db', link);
    await expect(SqliteBackend.open(link)).rejects.toThrow(
      'this process already has this store open',
    );
    await store.close();
    store = await MvccStore.open(await SqliteBackend.open(link));
    await expect(SqliteBackend.open(join(folder, 'db'))).rejects.toMatchObject({ code: 'in-use' });
    await reopen();
  },
);

it('locks the store that a chain of links creates', needs(need.linux()), async () => {
  symlinkSync('new', join(folder, 'inner'));
  symlinkSync('inner', join(folder, 'outer'));
  const first = await SqliteBackend.open(join(folder, 'outer'));
  await expect(SqliteBackend.open(join(folder, 'new'))).rejects.toMatchObject({ code: 'in-use' });
  await first.close();
});

it.each(['', ':memory:', undefined])('refuses the path %j', async (path) => {
  await expect(SqliteBackend.open(path as string)).rejects.toThrow('path must');
});
