/**
 * Goal: JSON and messages map to each other as in etcd's gateway. Method: examples with the texts that etcd 3.7.1 answered; random
 * requests, whose bytes the generated codecs must read; random texts, which must be JSON exactly when `JSON.parse` says so.
 */
import { scaled } from '@kv/harness/campaign';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { methodsByPath } from '@kv/proto';
import { enumNumbers, messageFields } from '@kv/proto/descriptors';
import type { FieldDescriptor } from '@kv/proto/descriptors';
import { messageTable } from './message-table.js';
import { messageOfJson } from './request.js';
import { JsonOfParts } from './response-parts.js';
import { jsonOfMessage } from './response.js';
import { JsonScanner } from './scanner.js';

/** Converts a JSON request to protobuf and back, which gives the canonical JSON form that responses use. */
function again(json: string, message = 'RangeRequest'): string {
  const table = messageTable(`etcdserverpb.${message}`);
  return jsonOfMessage(table, messageOfJson(table, Buffer.from(json)));
}

describe('a request', () => {
  it.each([
    ['both forms of a name', '{"range_end":"YQ==","maxModRevision":"5"}'],
    [
      'names that there are not',
      '{"x":[{"key":null},1.5e-3,"\\u00e9",true],"range_end":"YQ==","y":{},"max_mod_revision":5}',
    ],
    ['escapes', '{"\\u0072ange_end":"\\u0059Q==","max_mod_revision":"\\u0035"}'],
    ['exponents', '{"range_end":"YQ","max_mod_revision":0.5e1}'],
    ['null for nothing', '{"limit":null,"range_end":"YQ==","max_mod_revision":"5"}'],
    ['anything behind it', ' {"range_end":"YQ==","max_mod_revision":"50e-1"}}} x'],
  ])('may have %s', (_, json) => {
    expect(again(json)).toBe('{"range_end":"YQ==","max_mod_revision":"5"}');
  });

  it('keeps 64 bits of a number, written as one or as a string', () => {
    const exact = '{"limit":"9007199254740993","revision":"-9223372036854775808"}';
    expect(again(exact)).toBe(exact);
    expect(again(exact.replace(/"(-?\d+)"/g, '$1'))).toBe(exact);
    const id = '{"ID":"18446744073709551615"}';
    expect(again(id, 'MemberRemoveRequest')).toBe(id);
  });

  it('takes base64 of both alphabets, with line breaks where Go does', () => {
    for (const key of ['+/8=', '-_8=', '+/8', '-_8', '+/\\r\\n8', '+/8=\\n\\n\\n\\n']) {
      expect(again(`{"key":"${key}"}`)).toBe('{"key":"+/8="}');
    }
  });

  it('takes enums by name or number, and drops names that there are not', () => {
    expect(again('{"sort_order":"ASCEND","sort_target":2}')).toBe(
      '{"sort_order":"ASCEND","sort_target":"CREATE"}',
    );
    expect(again('{"sort_order":77,"sort_target":"NOPE"}')).toBe('{"sort_order":77}');
  });

  it('keeps a zero where it chooses what is compared', () => {
    const txn = '{"compare":[{"version":"0"}],"success":[{"request_put":{}}]}';
    expect(again(txn, 'TxnRequest')).toBe(txn);
  });

  it('is empty without a value', () => {
    expect(again('')).toBe('{}');
    expect(again(' \n')).toBe('{}');
  });

  it.each([
    ['{"limit":" 1"}', String.raw`proto: (line 1:10): invalid value for int64 field limit: " 1"`],
    ['{"limit":""}', 'proto: (line 1:10): invalid value for int64 field limit: ""'],
    ['{"limit":{}}', 'proto: (line 1:10): invalid value for int64 field limit: {'],
    ['{"limit":"1.5"}', 'proto: (line 1:10): invalid value for int64 field limit: "1.5"'],
    ['{"serializable":1}', 'proto: (line 1:17): invalid value for bool field serializable: 1'],
    [
      '{"sort_order":99999999999}',
      'proto: (line 1:15): invalid value for enum field sortOrder: 99999999999',
    ],
    [
      '{"revision":9223372036854775808}',
      'proto: (line 1:13): invalid value for int64 field revision: 9223372036854775808',
    ],
    ['{"key":5}', 'proto: (line 1:8): invalid value for bytes field key: 5'],
    ['{"key":"+_=="}', 'proto: (line 1:8): invalid value for bytes field key: "+_=="'],
    ['{"key":"YQ="}', 'proto: (line 1:8): invalid value for bytes field key: "YQ="'],
    [
      '{"key":"YQ\\n=="}',
      String.raw`proto: (line 1:8): invalid value for bytes field key: "YQ\n=="`,
    ],
    ['\n{"é":1,\n"limit":null, "limit":5}', 'proto: (line 2:15): duplicate field "limit"'],
    ['{"keysOnly":true,"keys_only":true}', 'proto: (line 1:18): duplicate field "keys_only"'],
    ['null', 'proto: syntax error (line 1:1): unexpected token null'],
    ['"x"', 'proto: syntax error (line 1:1): unexpected token "x"'],
    ['[1', 'unexpected EOF'],
    ['{"key":"YQ=="', 'unexpected EOF'],
    ["{'key'}", String.raw`invalid character '\'' looking for beginning of object key string`],
    ['{"a":[1,]}', "invalid character ']' looking for beginning of value"],
    ['{"limit":01}', "invalid character '1' after object key:value pair"],
    ['{"limit":-}', "invalid character '}' in numeric literal"],
    ['{"limit":1.}', "invalid character '}' after decimal point in numeric literal"],
    ['{"limit":1e}', "invalid character '}' in exponent of numeric literal"],
    ['{"a":"\\u12g4"}', String.raw`invalid character 'g' in \u hexadecimal character escape`],
    ['{"\\x":1}', "invalid character 'x' in string escape code"],
    ['{"key" "b"}', `invalid character '"' after object key`],
    ['{"key":nul}', "invalid character '}' in literal null (expecting 'l')"],
    ['{"a":1,,}', "invalid character ',' looking for beginning of object key string"],
    ['{"key":"\n"}', String.raw`invalid character '\n' in string literal`],
  ])('%j is refused in the words of etcd', (json, text) => {
    expect(() => again(json)).toThrow(text);
    expect(() => again(json)).not.toThrow(`${text} `);
  });

  it('chooses one member of a oneof', () => {
    const both = '{"success":[{"request_put":{},"request_range":{}}]}';
    expect(() => again(both, 'TxnRequest')).toThrow(
      'proto: (line 1:31): error parsing "request_range", oneof etcdserverpb.RequestOp.request is already set',
    );
    const none = '{"success":[{"request_put":null,"request_range":{}}]}';
    expect(again(none, 'TxnRequest')).toBe('{"success":[{"request_range":{}}]}');
  });

  it('holds text in UTF-8, and nothing else', () => {
    const name = (json: string): string => again(`{"name":${json}}`, 'AuthUserAddRequest');
    expect(name('"é\\u00e9\\ud83d\\ude00<\\n"')).toBe('{"name":"éé😀<\\n"}');
    expect(() => name('"\\ud800"')).toThrow('invalid escape code "\\\\ud800" in string');
    const table = messageTable('etcdserverpb.AuthUserAddRequest');
    const latin1 = Buffer.from('{"name":"\xff"}', 'latin1');
    expect(() => messageOfJson(table, latin1)).toThrow('invalid UTF-8 in string');
  });

  it('does not nest without end', () => {
    const deep = (depth: number): string =>
      '{"success":[{"request_txn":'.repeat(depth) + '{}' + '}]}'.repeat(depth);
    expect(() => again(deep(400), 'TxnRequest')).not.toThrow();
    expect(() => again(deep(600), 'TxnRequest')).toThrow('exceeded max recursion depth');
    expect(() => again(`{"x":${'['.repeat(10_001)}`)).toThrow('exceeded max depth');
  });
});

/** A JSON value for a field, as a client might write it. */
function valueOf(field: FieldDescriptor, depth: number): fc.Arbitrary<unknown> {
  switch (field.type) {
    case 'bytes':
      return fc.uint8Array({ maxLength: 9 }).map((bytes) => Buffer.from(bytes).toString('base64'));
    case 'string':
      return fc.string({ unit: 'grapheme', maxLength: 9 });
    case 'bool':
      return fc.boolean();
    case 'enum':
      return fc.constantFrom(...Object.keys(enumNumbers[field.of ?? ''] ?? {}));
    case 'message':
      return objectOf(field.of ?? '', depth + 1);
    case 'int32':
    case 'uint32':
      return fc.nat();
    case 'int64':
      return fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }).map(String);
    case 'uint64':
      return fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }).map(String);
  }
}

function objectOf(message: string, depth = 0): fc.Arbitrary<Record<string, unknown>> {
  const fields = (messageFields[message] ?? []).filter((f) => depth < 3 || f.type !== 'message');
  const oneofs = new Set(fields.flatMap(({ oneof }) => oneof ?? []));
  // Set only one field of each protobuf oneof.
  const chosen = fc.record(
    Object.fromEntries(
      [...oneofs].map((name) => [name, fc.constantFrom(...fields.filter((f) => f.oneof === name))]),
    ),
  );
  return chosen.chain((members) => {
    const set = fields.filter((f) => f.oneof === undefined || members[f.oneof] === f);
    const entries = set.map((field) => {
      const value = valueOf(field, depth);
      return [field.name, field.repeated === true ? fc.array(value, { maxLength: 3 }) : value];
    });
    return fc.record(Object.fromEntries(entries) as Record<string, fc.Arbitrary<unknown>>, {
      requiredKeys: [],
    });
  });
}

describe('every message of the API', () => {
  const served = [...methodsByPath.values()].filter(({ service }) => !service.startsWith('grpc.'));
  const codecs = new Map(
    served.flatMap(({ request, response }) => [request, response]).map((c) => [c.name, c]),
  );

  it('has the bytes that its JSON says, and the JSON that its bytes say', async () => {
    const any = fc
      .constantFrom(...codecs.values())
      .chain((codec) => objectOf(codec.name).map((json) => ({ codec, json })));
    await fc.assert(
      fc.property(any, ({ codec, json }) => {
        const table = messageTable(codec.name);
        const bytes = messageOfJson(table, Buffer.from(JSON.stringify(json)));
        // Re-encode with the generated codec to get the canonical bytes: it omits zero values and writes the fields in
        // order.
        const canonical = codec.encode(codec.decode(bytes));
        const answer = jsonOfMessage(table, canonical);
        const back = messageOfJson(table, Buffer.from(answer));
        expect(codec.decode(back)).toEqual(codec.decode(bytes));
      }),
      { numRuns: 500 },
    );
  });

  it('has the same JSON when its bytes arrive in parts that end anywhere', async () => {
    const large = ['RangeResponse', 'TxnResponse', 'WatchResponse'].map(
      (name) => `etcdserverpb.${name}`,
    );
    const any = fc
      .oneof(fc.constantFrom(...codecs.keys()), fc.constantFrom(...large))
      .chain((name) => objectOf(name).map((json) => ({ table: messageTable(name), json })));
    const lengths = fc.array(fc.oneof(fc.nat(3), fc.nat(60)), { maxLength: 8 });
    // One encoded protobuf field of each wire type, with a field number that no message uses.
    const unknown = Buffer.from(
      'f80701' + 'f9070102030405060708' + 'fa0705ffffffffff' + 'fd07ffffffff',
      'hex',
    );
    await fc.assert(
      fc.property(any, lengths, fc.boolean(), ({ table, json }, cuts, hasUnknown) => {
        const known = messageOfJson(table, Buffer.from(JSON.stringify(json)));
        const bytes = hasUnknown ? Buffer.concat([unknown, known, unknown]) : known;
        const parts = new JsonOfParts(table, bytes.length);
        let text = '';
        for (let at = 0, n = 0; at < bytes.length; n += 1) {
          // `end` must throw as long as any byte of the message is missing.
          if (n % 16 === 0) expect(() => parts.end()).toThrow('the length that it announced');
          text += parts.add(bytes.subarray(at, (at += cuts[n % (cuts.length + 1)] ?? 1)));
        }
        expect(text + parts.end()).toBe(jsonOfMessage(table, bytes));
      }),
      {
        numRuns: scaled(60, 300),
      },
    );
  });
});

it('a large value deep inside a response is converted as it arrives', () => {
  const table = messageTable('etcdserverpb.TxnResponse');
  const value = Buffer.alloc(100_000, 'abcdefg').toString('base64');
  const json = JSON.stringify({ responses: [{ response_range: { kvs: [{ value }] } }] });
  const bytes = messageOfJson(table, Buffer.from(json));
  const parts = new JsonOfParts(table, bytes.length);
  const pieces: string[] = [];
  for (let at = 0; at < bytes.length; at += 1000)
    pieces.push(parts.add(bytes.subarray(at, at + 1000)));
  expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(1400);
  expect(pieces.join('') + parts.end()).toBe(json);
});

describe('the scanner', () => {
  const isJson = (text: string): boolean => {
    try {
      JSON.parse(text);
      return true;
    } catch {
      return false;
    }
  };
  /** Scans the text in two pieces, split at `cut`, and returns where its first value ends. */
  const endOf = (text: string, cut: number): number | undefined => {
    const scanner = new JsonScanner();
    return scanner.scan(text.slice(0, cut)) ?? scanner.scan(text, cut);
  };

  it('finds an object in exactly the texts that are one, however they are cut', async () => {
    const edits = fc.array(
      fc.tuple(fc.nat(), fc.constantFrom(...Array.from('{}[]",:\\u0e1.-tn \n'))),
      {
        maxLength: 2,
      },
    );
    await fc.assert(
      fc.property(fc.json(), edits, fc.nat(), (json, changes, cut) => {
        let text = `{"a":${json}}`;
        for (const [place, char] of changes) {
          const at = place % text.length;
          text = text.slice(0, at) + char + text.slice(at + 1);
        }
        let end: number | undefined;
        try {
          end = endOf(text, cut % text.length);
        } catch {
          end = undefined;
        }
        if (isJson(text) && text.trim().startsWith('{')) expect(end).toBe(text.trimEnd().length);
        else if (end !== undefined) expect(isJson(text.slice(0, end))).toBe(true);
      }),
      { numRuns: 2000 },
    );
  });
});
