/** Splits a protobuf message into its fields, without a schema. */
import type { Bytes } from '@kv/ctl/browser';

/** A varint, or the bytes of any other wire type. */
export type Field = readonly [number: number, value: bigint | Bytes];

const FIXED_BYTES: Readonly<Record<number, number>> = { 1: 8, 5: 4 };

/** Returns undefined if the bytes are not a message. */
export function fieldsOf(bytes: Bytes): Field[] | undefined {
  let at = 0;
  const varint = (): bigint | undefined => {
    let value = 0n;
    for (let shift = 0n; shift < 70n && at < bytes.length; shift += 7n) {
      const byte = bytes.charCodeAt(at++);
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asIntN(64, value);
    }
    return undefined;
  };
  const fields: Field[] = [];
  while (at < bytes.length) {
    const tag = Number(varint() ?? 0);
    if (tag < 8 || tag >= 2 ** 32) return undefined;
    const [number, type] = [tag >>> 3, tag & 7];
    if (type === 0) {
      const value = varint();
      if (value === undefined) return undefined;
      fields.push([number, value]);
    } else {
      const length = type === 2 ? Number(varint() ?? -1) : (FIXED_BYTES[type] ?? -1);
      if (length < 0 || at + length > bytes.length) return undefined;
      fields.push([number, bytes.slice(at, (at += length))]);
    }
  }
  return fields;
}
