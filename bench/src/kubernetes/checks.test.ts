/**
 * Goal: the checks accept a correct history, and find every defect that is planted in its events or lists.
 * Method: a short history, encoded by the generated codec and delivered in chunks of several sizes.
 */
import { crc32 } from 'node:zlib';
import { Event, KeyValue, RangeResponse, WatchResponse, kvService, watchService } from '@kv/proto';
import { describe, expect, test } from 'vitest';
import { framed } from '../rpc-client.js';
import { FieldCutter } from './field-cutter.js';
import { Ledger } from './ledger.js';
import { Listing } from './listing.js';
import type { Resource } from './resources.js';
import { WatchLog } from './watch-log.js';

const LEASE = 0x7fff_ffff_ffff_fff1n;
const EXPIRES_MS = 3000;
const LAST_REVISION = 9;

const kv = (key: string, create: number, mod: number, version: number, lease = 0n): KeyValue =>
  KeyValue.create({
    key: Buffer.from(key),
    value: Buffer.alloc(200, `${key}${mod}`),
    createRevision: BigInt(create),
    modRevision: BigInt(mod),
    version: BigInt(version),
    lease,
  });
const put = (now: KeyValue, prevKv?: KeyValue): Event => Event.create({ kv: now, prevKv });
const deletion = (prevKv: KeyValue, revision: number): Event =>
  Event.create({ type: 1, kv: { key: prevKv.key, modRevision: BigInt(revision) }, prevKv });

const [a2, b3, a4, c8] = [kv('a', 2, 2, 1), kv('b', 3, 3, 1), kv('a', 2, 4, 2), kv('c', 8, 8, 1)];
const [y5, x6] = [kv('y', 5, 5, 1, LEASE), kv('x', 6, 6, 1, LEASE)];
const [putA, putB, updateA, putC] = [put(a2), put(b3), put(a4, a2), put(c8)];
const deleteB = deletion(b3, 9);
const [putY, putX, expireX, expireY] = [put(y5), put(x6), deletion(x6, 7), deletion(y5, 7)];

/** Revision 7 is the expiry of the lease. */
function ledgerOfHistory(): Ledger {
  const ledger = new Ledger(1);
  ledger.grant(LEASE, EXPIRES_MS);
  // Responses on different connections arrive in any order.
  for (const event of [putB, putA, updateA, putY, putX, deleteB, putC]) {
    const { key, value, lease, modRevision } = KeyValue.create(event.kv);
    const resource: Resource = lease === 0n ? 'pods' : 'events';
    const content = { valueBytes: value.length, valueCrc: crc32(value), lease };
    const write = { resource, key: Buffer.from(key).toString(), isDelete: event === deleteB };
    ledger.acknowledge({ ...write, ...content }, Number(modRevision), 1);
  }
  return ledger;
}

function deliver(cutter: FieldCutter, messages: readonly Uint8Array[], chunkBytes: number): void {
  const bytes = Buffer.concat(messages.map(framed));
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    // The connection reuses its buffer, so nothing may refer to a chunk afterwards.
    const chunk = Buffer.concat([
      Buffer.of(255),
      bytes.subarray(at, at + chunkBytes),
      Buffer.of(255),
    ]);
    cutter.take(chunk, 1, chunk.length - 1);
    chunk.fill(255);
  }
  expect(cutter.isBetweenMessages).toBe(true);
}

/** The events of a response, or the revision of a progress notification. */
type Responses = readonly (readonly Event[] | number)[];

interface Delivery {
  readonly pods?: Responses;
  readonly events?: Responses;
  readonly nowMs?: number;
  readonly chunkBytes?: number;
}

const PODS: Responses = [[putA], [putB, updateA], 7, [putC, deleteB]];
const EVENTS: Responses = [[putY, putX], [expireX, expireY], LAST_REVISION];

/** A correct watcher of each resource stands beside the ones that receive the delivery. */
function checkEvents(delivery: Delivery): Ledger {
  const watcher = (resource: Resource, responses: Responses, nowMs = EXPIRES_MS): WatchLog => {
    const log = new WatchLog('the watcher', resource, 1, () => nowMs);
    const messages = [
      { created: true, header: { revision: BigInt(LAST_REVISION) } },
      ...responses.map((response) =>
        typeof response === 'number'
          ? { watchId: -1n, header: { revision: BigInt(response) } }
          : { events: [...response], header: { revision: BigInt(LAST_REVISION) } },
      ),
    ].map((response) => watchService.watch.response.encode(WatchResponse.create(response)));
    deliver(new FieldCutter(log), messages, delivery.chunkBytes ?? 100);
    return log;
  };
  const logs = [
    watcher('pods', PODS),
    watcher('events', EVENTS),
    watcher('pods', delivery.pods ?? PODS),
    watcher('events', delivery.events ?? EVENTS, delivery.nowMs),
  ];
  const ledger = ledgerOfHistory();
  ledger.check(LAST_REVISION, logs, []);
  return ledger;
}

describe('events', () => {
  test.each([1, 2, 7, 211, 100_000])(
    'a correct history passes in chunks of %i bytes',
    (chunkBytes) => {
      expect(checkEvents({ chunkBytes }).checked).toEqual({ events: 18, expired: 2, listed: 0 });
    },
  );

  const withUpdate = (update: Event): Delivery => ({ pods: [[putA, putB, update, putC, deleteB]] });
  const flipped = Buffer.from(a4.value).fill(0, 199);
  test.each<[string, Delivery, string]>([
    [
      'a lost event',
      { pods: [[putA, updateA, putC, deleteB]] },
      'missed the event of b at revision 3',
    ],
    [
      'a lost last event',
      { pods: [[putA, putB, updateA, putC], 9] },
      'missed the event of b at revision 9',
    ],
    ['a repeated response', { pods: [[putA], ...PODS] }, 'revision 2 after revision 2'],
    [
      'a duplicate in one response',
      { pods: [[putA, putA, putB, updateA, putC, deleteB]] },
      'extra event for a at revision 2',
    ],
    [
      'a duplicate at the end',
      { pods: [[putA, putB, updateA, putC, deleteB, deleteB]] },
      'extra event for b at revision 9',
    ],
    [
      'reordered events',
      { pods: [[putB, putA, updateA, putC, deleteB]] },
      'revision 2 after revision 3',
    ],
    ['reordered responses', { pods: [[putB], [putA]] }, 'revision 2 after revision 3'],
    [
      'a progress notification that overtakes an event',
      { pods: [[putA], 3, [putB]] },
      'revision 3 after revision 3',
    ],
    [
      'an event of another resource',
      { pods: [[putA, putB, updateA, putY, putC, deleteB]] },
      'extra event for y',
    ],
    [
      'one wrong byte in a value',
      withUpdate(put({ ...a4, value: flipped }, a2)),
      ': kv has the valueCrc',
    ],
    ['a wrong key', withUpdate(put({ ...a4, key: b3.key }, a2)), 'kv has the key b, not a'],
    ['a wrong version', withUpdate(put({ ...a4, version: 1n }, a2)), 'version 1, not 2'],
    [
      'a wrong create_revision',
      withUpdate(put({ ...a4, createRevision: 4n }, a2)),
      'createRevision 4, not 2',
    ],
    ['a wrong type', withUpdate({ ...updateA, type: 1 }), 'wrong type'],
    ['a missing prev_kv', withUpdate(put(a4)), 'prev_kv is missing'],
    [
      'a wrong prev_kv',
      withUpdate(put(a4, { ...a2, value: a4.value })),
      'prev_kv has the valueCrc',
    ],
    ['a prev_kv of a new key', { pods: [[put(a2, a2)]] }, 'prev_kv should not exist'],
    [
      'a lease ID that differs in its last bit',
      { events: [[put({ ...y5, lease: LEASE - 1n })]] },
      'has the lease',
    ],
    [
      'an expiry that leaves out a key',
      { events: [[putY, putX], [expireX], 9] },
      'missed the event of y at revision 7',
    ],
    ['a lost expiry', { events: [[putY, putX], 9] }, 'missed the event of x at revision 7'],
    ['an early expiry', { nowMs: EXPIRES_MS - 5 }, 'expired 5 ms early'],
  ])('%s is found', (_, delivery, message) => {
    expect(() => checkEvents(delivery)).toThrow(message);
  });

  test('a revision that nothing explains is found', () => {
    expect(() => {
      ledgerOfHistory().check(LAST_REVISION, [], []);
    }).toThrow('revision 7 is neither');
  });

  test('a store that is behind its acknowledgements is found', () => {
    expect(() => {
      ledgerOfHistory().check(8, [], []);
    }).toThrow('at revision 8, but 9 was acknowledged');
  });

  test('a write with a used or an old revision is found', () => {
    const write = {
      resource: undefined,
      key: 'k',
      isDelete: true,
      valueBytes: 0,
      valueCrc: 0,
      lease: 0n,
    };
    for (const [revision, latestBefore] of [
      [9, 1],
      [7, 9],
    ] as const) {
      expect(() => {
        ledgerOfHistory().acknowledge(write, revision, latestBefore);
      }).toThrow('is not new');
    }
  });
});

describe('lists', () => {
  type Page = readonly [kvs: readonly KeyValue[], count: number, more: boolean];

  function check(listing: Listing): number {
    const log = new WatchLog('the watcher', 'events', 1, () => EXPIRES_MS);
    const response = WatchResponse.create({ events: [putY, putX, expireX, expireY] });
    deliver(new FieldCutter(log), [watchService.watch.response.encode(response)], 100);
    const ledger = ledgerOfHistory();
    ledger.check(LAST_REVISION, [log], [listing]);
    return ledger.checked.listed;
  }

  /** The list has pages of two keys, and begins after revision 8 was acknowledged. */
  function checkPages(pages: readonly Page[], revision = 8n): number {
    const listing = new Listing('the list', 'pods', 8);
    for (const [i, [kvs, count, more]] of pages.entries()) {
      // The header of a later page has the store's current revision, not the one that was read.
      const header = { revision: i === 0 ? revision : 9n };
      const page = RangeResponse.create({ header, kvs: [...kvs], count: BigInt(count), more });
      deliver(new FieldCutter(listing), [kvService.range.response.encode(page)], 33);
      expect(listing.endPage(2)).toBe(more);
    }
    return check(listing);
  }

  const first: Page = [[a4, b3], 3, true];
  test('correct pages pass, although a key was deleted between them', () => {
    expect(checkPages([first, [[c8], 1, false]])).toBe(3);
  });

  test.each<[string, Page[], string]>([
    ['a missing key', [[[a4, c8], 2, false]], 'has 2 of 3 keys'],
    [
      'an old version',
      [
        [[a2, b3], 3, true],
        [[c8], 1, false],
      ],
      'a has the modRevision 2, not 4',
    ],
    ['a wrong value', [first, [[{ ...c8, value: a2.value }], 1, false]], 'c has the valueCrc'],
    ['a key that never existed', [first, [[kv('d', 8, 8, 1)], 1, false]], 'd should not exist'],
    ['a key on two pages', [first, [[b3], 1, false]], 'has b after b'],
    ['a wrong order', [[[b3, a4], 3, true]], 'has a after b'],
    ['a short page', [[[a4], 3, true]], 'a page with 1 keys'],
    ['a wrong count', [first, [[c8], 3, false]], 'count 3'],
    ['an early end', [[[a4, b3], 3, false]], 'more false'],
  ])('%s is found', (_, pages, message) => {
    expect(() => checkPages(pages)).toThrow(message);
  });

  test('a stale list and a list from the future are found', () => {
    expect(() => checkPages([[[a4, b3], 2, false]], 7n)).toThrow('8 was acknowledged before');
    expect(() => checkPages([[[a4, c8], 2, false]], 10n)).toThrow('impossible revision 10');
  });

  test('a RangeStream passes only with all of its messages', () => {
    const last = RangeResponse.create({ header: { revision: 8n }, kvs: [c8], count: 3n });
    const stream = (...parts: readonly Partial<RangeResponse>[]): number => {
      const listing = new Listing('the list', 'pods', 8);
      const messages = parts.map((part) =>
        kvService.rangeStream.response.encode({ rangeResponse: RangeResponse.create(part) }),
      );
      deliver(new FieldCutter(listing, true), messages, 1);
      listing.endPage(0);
      return check(listing);
    };
    expect(stream({ kvs: [a4, b3] }, {}, last)).toBe(3);
    expect(() => stream(last)).toThrow('a page with 1 keys');
    expect(() => stream({ kvs: [a4, b3] })).toThrow('is at revision 0');
  });
});
