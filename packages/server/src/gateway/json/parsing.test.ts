/**
 * Goal: any input gives a message or a typed error, in work that is linear in its length and divided into steps. Method: seeded random
 * texts and the worst shapes that we know; work is counted as the characters that the cursor and the scanner look at.
 */
import { scaled } from '@kv/harness/campaign';
import * as fc from 'fast-check';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { RpcError } from '@kv/rpc';
import { Pacer } from '../../http/pacer.js';
import { answerInMemory } from '../../http/testing/memory-call.js';
import { readMessages } from '../body.js';
import { messageTable } from './message-table.js';
import { STEP_CHARS, messageOfJson, parseMessage } from './request.js';
import { JsonScanner, JsonSyntaxError } from './scanner.js';
import { JsonValueError, TextCursor } from './text-cursor.js';

const RUNS = {
  numRuns: scaled(60, 300),
};
const TXN = messageTable('etcdserverpb.TxnRequest');

let work = 0;
const restore: (() => void)[] = [];

type Method<Self> = (this: Self, ...given: never[]) => unknown;

/**
 * Wraps a method so that each call adds its cost to the counter `work`. A vitest spy is not used, because it would keep
 * every call in memory.
 */
function count<Self extends object>(
  prototype: Self,
  name: string,
  cost: (self: Self, given: readonly unknown[]) => (result: unknown) => number,
): void {
  const original = Reflect.get(prototype, name) as Method<Self>;
  Reflect.set(prototype, name, function (this: Self, ...given: never[]): unknown {
    const after = cost(this, given);
    let result: unknown;
    try {
      return (result = original.apply(this, given));
    } finally {
      work += 1 + after(result);
    }
  });
  restore.push(() => Reflect.set(prototype, name, original));
}

beforeEach(() => {
  for (const name of ['take', 'skipSpace', 'rawString', 'word']) {
    count(TextCursor.prototype, name, (cursor) => {
      const before = cursor.pos;
      return () => Math.abs(cursor.pos - before);
    });
  }
  count(JsonScanner.prototype, 'scan', (_, given) => {
    const [text, from = 0, to] = given as [string, number?, number?];
    // A call without `to` means that the caller has joined the received pieces into one text. Count that copy as work
    // too.
    const built = to === undefined ? text.length : 0;
    return (end) =>
      built + (typeof end === 'number' ? end : Math.min(to ?? Infinity, text.length)) - from;
  });
});
afterEach(() => {
  for (const undo of restore.splice(0)) undo();
});

/**
 * Parses a text, and returns the number of characters that were examined in each parsing step. Rethrows any error that
 * is not one of the parser's own error classes.
 */
function parse(text: string): {
  readonly steps: readonly number[];
  readonly error: string | undefined;
} {
  const steps: number[] = [];
  const parsing = parseMessage(TXN, Buffer.from(text, 'latin1'));
  for (;;) {
    work = 0;
    try {
      if (parsing.next().done === true) return { steps: [...steps, work], error: undefined };
    } catch (error) {
      if (!(error instanceof JsonSyntaxError || error instanceof JsonValueError)) throw error;
      return { steps: [...steps, work], error: error.message };
    }
    steps.push(work);
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

const TOKENS = [
  ...Array.from('{}[],:"\\ \n0-.e\xff\x00'),
  ...[
    '"success":[',
    '{"request_txn":{',
    '{"request_put":{',
    '"compare":[{',
    '"key":',
    '"version":',
  ],
  ...['"YQ=="', '"x":', 'null', 'true', '1e3', '\\ud800', '\\u00e9', '}}', '},{', '"target":"MOD"'],
];
const VALID =
  '{"compare":[{"key":"YQ==","version":"1.0e1"}],"x":[1,{"y":"\\n"}],"success":[{"request_txn":{"success":[{"request_put":{"key":"Y\\u0051==","lease":7}}]}}]}';
/**
 * Generates damaged requests: in a valid one, random places are replaced by JSON tokens, which may be repeated many
 * times.
 */
const damaged = fc
  .array(
    fc.tuple(
      fc.nat(),
      fc.nat(3),
      fc.array(fc.constantFrom(...TOKENS), { maxLength: 3 }),
      fc.constantFrom(1, 1, 2, 1500),
    ),
    { maxLength: 4 },
  )
  .map((edits) =>
    edits.reduce((text, [place, removed, tokens, times]) => {
      const at = place % (text.length + 1);
      return text.slice(0, at) + tokens.join('').repeat(times) + text.slice(at + removed);
    }, VALID),
  );

it('any text gives a message or a typed error, in linear work', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(damaged, damaged, fc.json(), fc.string({ unit: 'binary-ascii' })),
      (text) => {
        const { steps, error } = parse(text);
        expect(sum(steps)).toBeLessThanOrEqual(10 * text.length + 20);
        if (error !== undefined || text.trim() === '') return;
        // If the parser accepted the text, it must begin with a valid JSON value.
        expect(new JsonScanner().scan(text)).toBeDefined();
      },
    ),
    RUNS,
  );
});

const SIZE = 200_000;
it.each([
  ['many operations', `{"success":[${'{},'.repeat(SIZE / 3)}{}]}`, undefined],
  ['many unknown fields', `{${'"x":1,'.repeat(SIZE / 6)}"x":1}`, undefined],
  ['one large unknown field', `{"x":[${'1,'.repeat(SIZE / 2)}1]}`, undefined],
  [
    'an error before a long rest',
    `{"success":1,"x":[${'1,'.repeat(SIZE / 2)}1]}`,
    'unexpected token 1',
  ],
  [
    '192,000 nested transactions',
    '{"success":[{"request_txn":'.repeat(192_000),
    'exceeded max depth',
  ],
  [
    'the deepest nesting that is allowed, around many operations',
    `${'{"success":[{"request_txn":'.repeat(499)}{"success":[${'{},'.repeat(SIZE / 3)}{}]}${'}]}'.repeat(499)}`,
    undefined,
  ],
])('a request with %s is parsed in bounded steps', (_, text, expected) => {
  const { steps, error } = parse(text);
  if (expected === undefined) expect(error).toBeUndefined();
  else expect(error).toContain(expected);
  expect(Math.max(...steps)).toBeLessThan(10 * STEP_CHARS);
  expect(sum(steps)).toBeLessThan(10 * text.length);
});

// If parsing took quadratic time, these inputs would take hours.
it.each([
  ['zeros in a fraction', `1.${'0'.repeat(4_000_000)}1`],
  ['digits before a negative exponent', `${'1'.repeat(4_000_000)}0e-1`],
  ['escapes', `"${'\\n'.repeat(1_000_000)}"`],
])('a number of millions of %s is refused with a short message', (_, number) => {
  const { error } = parse(`{"compare":[{"version":${number}}]}`);
  expect(error).toContain('invalid value for int64 field version');
  expect(error?.length).toBeLessThan(2000);
});

/**
 * Parses `text` as a streamed body that arrives in pieces, whose sizes cycle through `lengths`, and returns its
 * messages.
 */
async function streamed(
  text: string,
  lengths: readonly number[],
  bytesMax = Infinity,
): Promise<Uint8Array[]> {
  async function* body(): AsyncGenerator<Uint8Array> {
    const bytes = await Promise.resolve(Buffer.from(text, 'latin1'));
    for (let at = 0, n = 0; at < bytes.length; n += 1) {
      yield bytes.subarray(at, (at += lengths[n % lengths.length] ?? 1));
    }
  }
  const messages: Uint8Array[] = [];
  let failure: Error | undefined;
  await answerInMemory(async (request, reply) => {
    try {
      const pacer = new Pacer(request, reply, undefined);
      for await (const message of readMessages(TXN, body(), bytesMax, pacer))
        messages.push(message);
    } catch (error) {
      failure = error as Error;
    }
    reply.end();
  }, '/');
  if (failure !== undefined) throw failure;
  return messages;
}

it('a stream gives the same messages however it is cut', async () => {
  const values = fc.array(fc.constantFrom(VALID, '{}', ' {"x":"}{"}\n'), { maxLength: 4 });
  await fc.assert(
    fc.property(
      values,
      fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1 }),
      async (texts, lengths) => {
        const expected = texts.map((text) => messageOfJson(TXN, Buffer.from(text)));
        expect(await streamed(texts.join(''), lengths)).toEqual(expected);
      },
    ),
    { ...RUNS, numRuns: RUNS.numRuns / 3 },
  );
});

it('a value that arrives in small pieces is looked at once, and only up to the limit', async () => {
  const text = `{"compare":[{"key":"${'A'.repeat(100_000)}"}]}`;
  work = 0;
  expect(await streamed(text, [10])).toHaveLength(1);
  expect(work).toBeLessThan(5 * text.length);
  await expect(streamed(text, [10], 1000)).rejects.toThrow(RpcError);
  await expect(streamed(text, [text.length], 1000)).rejects.toThrow('may have 1000 bytes');
});
