/**
 * Damages a store through its backend, in the ways in which a disk does: it flips a bit, loses data, or returns an
 * older version.
 */
import { Buffer } from 'node:buffer';
import { invariant } from '@kv/wire';
import type { Backend } from '../backend/backend.js';
import { HeadReader, RecordEncoder } from '../codec/record.js';
import { usersFormat } from '../formats/formats.js';
import type { Key, LeaseId } from '../model.js';
import { RecordRun } from '../records/record-run.js';
import { keyOf } from '../core/store-core.js';
import { STATE_BUCKET, stateKey } from '../state/store-state.js';
import type { MvccStore } from '../store.js';
import { readState } from '../state/verification.js';
import { applyEntries } from './workload.js';

/** Returns a whole number in `[0, bound)`. */
export type RandomBelow = (bound: number) => number;

const text = (value: string): Uint8Array => Uint8Array.from(Buffer.from(value, 'latin1'));

/**
 * Fills a new store with every kind of data that can be damaged: records with gaps in their sequence numbers, a large
 * value, bucket rows, and revision times.
 */
export function fillStore(store: MvccStore): void {
  for (let index = 0; index < 120; index += 10) {
    applyEntries(store, index, index + 10);
    const txn = store.begin();
    store.raiseFormat(usersFormat);
    txn.beginRequest();
    txn.put('large' as Key, new Uint8Array(index === 110 ? 10_000 : 10).fill(index), 0n as LeaseId);
    store.revisionTimes.record(txn.endRequest().revision, 1000 + index);
    // The value is an encoded user with only a name, so that a member can load it.
    const name = `user-${index}`;
    txn.bucket('authUsers').put(text(name), Uint8Array.of(0x0a, name.length, ...text(name)));
    txn.bucket('auth').put(text('authEnabled'), Uint8Array.of(1));
    txn.end();
    while (store.compactSlice() === 'more');
  }
}

interface Parts {
  seq: number;
  readonly head: Uint8Array;
  readonly tail: Uint8Array;
}

interface Row {
  readonly bucket: string;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

function pick<T>(items: readonly T[], random: RandomBelow): T {
  const item = items[random(items.length)];
  invariant(item !== undefined, 'the store has something to damage');
  return item;
}

/** Flips a random one of the lowest `bits` bits in a random byte. */
function flip(bytes: Uint8Array, random: RandomBelow, bits = 8): Uint8Array {
  const at = random(bytes.length);
  bytes[at] = (bytes[at] ?? 0) ^ (1 << random(bits));
  return bytes;
}

/**
 * Lets `change` alter the list of all records. A backend can only append records, so all of them are deleted and
 * written again.
 */
function rewriteRecords(backend: Backend, change: (records: Parts[]) => void): void {
  const bytes = Uint8Array.from(backend.scanRecords(1, 1_000_000, 2 ** 30));
  const run = RecordRun.records(new HeadReader(), bytes, 0, backend.name);
  const records: Parts[] = [];
  for (let start = 0; run.next(); start = run.end) {
    const { headEnd } = run.head;
    records.push({
      seq: run.seq,
      head: bytes.slice(start, headEnd),
      tail: bytes.slice(headEnd, run.end),
    });
  }
  backend.deleteRecords(1, run.seq);
  change(records);
  for (const { seq, head, tail } of records) backend.appendRecord(seq, head, tail);
}

/** Deletes a random bucket row and returns it. The state row, which holds the consistent index, is never chosen. */
function takeRow(backend: Backend, random: RandomBelow): Row {
  const bucket = pick(
    backend.bucketNames().filter((name) => name !== STATE_BUCKET),
    random,
  );
  const { key, value } = pick(backend.scanRows(bucket, undefined, 1000), random);
  backend.deleteRow(bucket, key);
  return { bucket, key: Uint8Array.from(key), value: Uint8Array.from(value) };
}

export type DamageKind =
  | 'a bit of a value'
  | 'a bit of a head'
  | 'a lost record'
  | 'the newest records are lost'
  | 'a bit of the value of a row'
  | 'a bit of the key of a row'
  | 'a bit of the bucket of a row'
  | 'a lost row'
  | 'a bit of the state row'
  | 'a lost state row'
  | 'a bit of a revision time'
  | 'a lost revision time';

const damages: Readonly<Record<DamageKind, (backend: Backend, random: RandomBelow) => void>> = {
  'a bit of a value'(backend, random) {
    rewriteRecords(backend, (records) => {
      flip(
        pick(
          records.filter(({ tail }) => tail.length > 0),
          random,
        ).tail,
        random,
      );
    });
  },
  'a bit of a head'(backend, random) {
    rewriteRecords(backend, (records) => flip(pick(records, random).head, random));
  },
  'a lost record'(backend, random) {
    rewriteRecords(backend, (records) => records.splice(random(records.length), 1));
  },
  'the newest records are lost'(backend, random) {
    rewriteRecords(backend, (records) => records.splice(random(records.length)));
  },
  'a bit of the value of a row'(backend, random) {
    const { bucket, key, value } = takeRow(backend, random);
    backend.writeRow(bucket, key, flip(value, random));
  },
  'a bit of the key of a row'(backend, random) {
    const { bucket, key, value } = takeRow(backend, random);
    backend.writeRow(bucket, flip(key, random), value);
  },
  'a bit of the bucket of a row'(backend, random) {
    const { bucket, key, value } = takeRow(backend, random);
    backend.writeRow(Buffer.from(flip(text(bucket), random, 7)).toString('latin1'), key, value);
  },
  'a lost row'(backend, random) {
    takeRow(backend, random);
  },
  'a bit of the state row'(backend, random) {
    const stored = Uint8Array.from(backend.readRow(STATE_BUCKET, stateKey) ?? []);
    backend.writeRow(STATE_BUCKET, stateKey, flip(stored, random));
  },
  'a lost state row'(backend) {
    backend.deleteRow(STATE_BUCKET, stateKey);
  },
  'a bit of a revision time'({ formats }, random) {
    const row = pick(formats?.scanTimes(-1, 1000) ?? [], random);
    formats?.writeTime({ ...row, revision: row.revision ^ (1 << random(20)) });
  },
  'a lost revision time'({ formats }, random) {
    const { timeMs } = pick(formats?.scanTimes(-1, 1000) ?? [], random);
    formats?.deleteTimes(timeMs, timeMs);
  },
};

export const damageKinds: readonly DamageKind[] = Object.keys(damages) as DamageKind[];

/**
 * Damages the store and commits the change. A store may be open on the backend if it has no open transaction, as after
 * a checkpoint.
 */
export function damageStore(backend: Backend, kind: DamageKind, random: RandomBelow): void {
  backend.begin();
  damages[kind](backend, random);
  backend.commit();
}

/**
 * Changes the value of a random put and renews all checksums, as a bug in the program would. Only a comparison with another store reveals
 * that. No store may be open on the backend. Returns the record's sequence number, or undefined if there is no put.
 */
export function alterStore(backend: Backend, random: RandomBelow): number | undefined {
  const state = readState(backend);
  if (state.records.count === 0) return undefined;
  const head = new HeadReader();
  let altered: number | undefined;
  backend.begin();
  rewriteRecords(backend, (records) => {
    const puts = records.filter(
      (each) => head.read(each.head, 0, each.head.length) && !head.isTombstone,
    );
    if (puts.length === 0) return;
    const old = pick(puts, random);
    head.read(old.head, 0, old.head.length);
    const { seq, main, sub, created, version, lease } = head;
    const key = keyOf(head, old.head);
    const value = text(`altered-${random(1_000_000)}`);
    const made = new RecordEncoder().put(seq, key, value, main, sub, created, version, lease);
    records[records.indexOf(old)] = { seq, head: made.head, tail: made.tail };
    state.records.remove(head.checksum);
    state.records.add(made.checksum);
    altered = seq;
  });
  backend.writeRow(STATE_BUCKET, stateKey, state.encode());
  backend.commit();
  return altered;
}
