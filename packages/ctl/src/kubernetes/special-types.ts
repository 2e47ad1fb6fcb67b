/** Converts the scalars, and the messages that have a JSON form of their own, in both directions. */
import { utf8Encoder } from '@kv/wire';
import { fromBase64, textOf, toBase64 } from './bytes.js';
import { bytesOf, contentAt, fieldOf, messageOf, numberOf, type Content } from './fields.js';
import { integerOf, jsonText, parseJson, type Json } from './json.js';

interface Conversion {
  /** Throws if the content does not have this type. */
  decode(content: Content | undefined): Json;
  /** Returns undefined if the JSON does not have this type. */
  encode(json: Json): Content | undefined;
}

const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.(\d+))?(?:Z|[+-]\d\d:\d\d)$/;

const messageWith = (...contents: readonly Content[]): Uint8Array =>
  messageOf(contents.map((content, at) => fieldOf(at + 1, content)));

function toInteger(json: Json): bigint | undefined {
  const isInteger =
    typeof json === 'bigint' || (typeof json === 'number' && Number.isInteger(json));
  return isInteger && BigInt.asIntN(64, BigInt(json)) === BigInt(json) ? BigInt(json) : undefined;
}

const stringAt = (message: Content | undefined, number: number): string =>
  textOf(bytesOf(contentAt(message, number)));

function timeWith(digits: 0 | 6): Conversion {
  return {
    decode(content) {
      if (bytesOf(content).length === 0) return null;
      const date = new Date(Number(numberOf(contentAt(content, 1))) * 1000);
      const nanoseconds = String(numberOf(contentAt(content, 2))).padStart(9, '0');
      const fraction = digits === 0 ? '' : `.${nanoseconds.slice(0, digits)}`;
      return date.toISOString().replace('.000', fraction);
    },
    encode(json) {
      const match = typeof json === 'string' ? RFC_3339.exec(json) : null;
      const seconds = Math.floor(Date.parse(match?.[0] ?? '') / 1000);
      if (match === null || Number.isNaN(seconds)) return undefined;
      return messageWith(BigInt(seconds), BigInt((match[1] ?? '').slice(0, digits).padEnd(9, '0')));
    },
  };
}

export const CONVERSIONS: Readonly<Record<string, Conversion>> = {
  string: {
    decode: (content) => textOf(bytesOf(content)),
    encode: (json) => (typeof json === 'string' ? utf8Encoder.encode(json) : undefined),
  },
  bytes: {
    decode: (content) => toBase64(bytesOf(content)),
    encode: (json) =>
      typeof json === 'string' && json.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(json)
        ? fromBase64(json)
        : undefined,
  },
  bool: {
    decode: (content) => numberOf(content) !== 0n,
    encode: (json) => (typeof json === 'boolean' ? BigInt(json) : undefined),
  },
  int: { decode: (content) => integerOf(numberOf(content)), encode: toInteger },
  double: {
    decode: (content) => new DataView(bytesOf(content).slice().buffer).getFloat64(0, true),
    // Only the schemas of custom resources have such numbers, and the API server stores those as JSON.
    encode: () => undefined,
  },
  time: timeWith(0),
  microTime: timeWith(6),
  quantity: {
    decode: (content) => stringAt(content, 1) || '0',
    encode: (json) =>
      typeof json === 'string' ? messageWith(utf8Encoder.encode(json)) : undefined,
  },
  intOrString: {
    decode: (content) =>
      contentAt(content, 1) === 1n
        ? stringAt(content, 3)
        : integerOf(numberOf(contentAt(content, 2))),
    encode(json) {
      if (typeof json === 'string') return messageWith(1n, 0n, utf8Encoder.encode(json));
      const integer = toInteger(json);
      return integer === undefined ? undefined : messageWith(0n, integer, new Uint8Array(0));
    },
  },
  json: {
    decode(content) {
      const raw = bytesOf(contentAt(content, 1));
      try {
        return parseJson(textOf(raw) || 'null');
      } catch {
        // A raw extension may hold any bytes, which must not make the rest of the object unreadable.
        return toBase64(raw);
      }
    },
    encode: (json) => messageWith(utf8Encoder.encode(jsonText(json))),
  },
};
