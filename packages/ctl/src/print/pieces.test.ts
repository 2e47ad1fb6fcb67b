/** Goal: a response with very many pairs is printed in every text format, and no write grows with the response. */
import { DeleteRangeResponse, KeyValue, RangeResponse } from '@kv/proto';
import { expect, it } from 'vitest';
import { FieldsPrinter } from './fields.js';
import { JsonPrinter } from './json.js';
import { SimplePrinter } from './simple.js';

const MIB = 1024 * 1024;
const kvs = Array<KeyValue>(30_000).fill(
  KeyValue.create({ key: Buffer.from('k'), value: Buffer.alloc(100, 'v') }),
);

it.each([SimplePrinter, FieldsPrinter, JsonPrinter])('$name', (Printer) => {
  const lengths: number[] = [];
  const count = ({ length }: { readonly length: number }): void => void lengths.push(length);
  const printer = new Printer({ hex: false }, { stdout: count, stderr: count });
  printer.get(RangeResponse.create({ kvs }), false);
  printer.del(DeleteRangeResponse.create({ prevKvs: kvs }));
  expect(lengths.reduce((sum, length) => sum + length)).toBeGreaterThan(2 * 100 * kvs.length);
  expect(Math.max(...lengths)).toBeLessThan(MIB + 1000);
});
