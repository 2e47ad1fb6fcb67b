/**
 * Goal: for any bytes in a log entry or a request, our decoders either return a command or throw a `WireError`. The
 * number of fields that they read and of bytes that they copy is linear in the size of the input.
 */
import { newSeeds } from '@kv/harness/campaign';
import { WireError, WireReader } from '@kv/wire';
import {
  lengthField,
  mutated,
  nestedMessage,
  randomBytes,
  randomFrom,
  randomMessage,
} from '@kv/wire/testing';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { AuthField } from './auth-codec.js';
import { callerOf, decodeCommand, RequestField } from './entry-codec.js';
import { decodeRange } from './kv-codec.js';

const SEEDS = newSeeds(20, 60);
const FIELDS: readonly number[] = [
  1,
  2,
  3,
  100,
  ...Object.values(RequestField),
  ...Object.values(AuthField),
];
/**
 * The limit on fields read per input byte. The slow path parses an entry several times (as a v2 request, with the
 * generated decoder and with ours), and a field takes at least two bytes.
 */
const STEPS_PER_BYTE_MAX = 4;

let steps = 0;
/* oxlint-disable typescript/unbound-method -- called with its reader below */
const { fieldTag } = WireReader.prototype;
/* oxlint-enable typescript/unbound-method */
beforeEach(() => {
  // Count calls by hand, because a spy would keep a record of every call in memory.
  WireReader.prototype.fieldTag = function (this: WireReader): number {
    steps += 1;
    return fieldTag.call(this);
  };
});
afterEach(() => {
  WireReader.prototype.fieldTag = fieldTag;
  vi.restoreAllMocks();
});

const decoders: readonly ((bytes: Buffer) => unknown)[] = [
  decodeCommand,
  callerOf,
  (bytes) => decodeRange(bytes, 0, bytes.length),
];

function check(input: Uint8Array, what: string): void {
  for (const decode of decoders) {
    steps = 0;
    try {
      decode(Buffer.from(input));
    } catch (error) {
      if (!(error instanceof WireError)) expect.fail(`${what}: ${String(error)}`);
    }
    if (steps > STEPS_PER_BYTE_MAX * input.length) expect.fail(`${what}: ${steps} steps`);
  }
}

it('random and damaged entries of every kind', () => {
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    for (const field of FIELDS) {
      const request = randomMessage(random, 3);
      const entry = lengthField(field, request);
      const inputs = [
        request,
        entry,
        mutated(random, entry),
        lengthField(field, randomBytes(random, 9)),
      ];
      for (const input of inputs) check(input, `seed ${seed}, field ${field}`);
    }
  }
});

const repeated = (bytes: Uint8Array, count: number): Buffer =>
  Buffer.concat(Array<Uint8Array>(count).fill(bytes));
const inOperation = (bytes: Uint8Array): Uint8Array => lengthField(2, bytes);

it.each([
  ['deep transactions', nestedMessage([2, 4], 10_000)],
  ['deep transactions whose every level comes in two parts', nestedMessage([2, 4], 400, [0x22, 0])],
  ['a put in many parts', inOperation(repeated(lengthField(2, lengthField(1, [0x61])), 5000))],
  [
    'an operation that changes its kind all the time',
    inOperation(repeated(Uint8Array.of(0x0a, 0, 0x22, 0), 5000)),
  ],
  ['many empty operations', repeated(inOperation(new Uint8Array(0)), 10_000)],
  ['groups that never end', new Uint8Array(20_000).fill(0x4b)],
])('%s', (what, txn) => {
  const entry = lengthField(RequestField.txn, txn);
  // Also check an entry that holds two requests, because the decoder handles such an unusual entry on its slow path.
  const inputs = [entry, Buffer.concat([entry, lengthField(RequestField.txn, [])])];
  const concat = vi.spyOn(Buffer, 'concat');
  for (const input of inputs) check(input, what);
  const copied = concat.mock.calls
    .flatMap(([parts]) => parts)
    .reduce((sum, { length }) => sum + length, 0);
  expect(copied).toBeLessThanOrEqual(4 * entry.length);
  expect(steps).toBeGreaterThan(0);
});
