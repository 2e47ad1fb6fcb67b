/**
 * Encodes and decodes the log entries that turn features on and off, which etcd does not have. Their field numbers in
 * `InternalRaftRequest` are far above etcd's. A release that does not know a number exits at that entry, because
 * skipping it would make its store diverge from the others.
 *
 * ```
 *  featureOn                      field 1: the data format that the feature needs; the entry's number names the feature
 *  featureSwitch                  field 1: 1 to allow the feature, 0 to disable it; field 2: its name
 *  featuresPurged                 field 20,003 inside etcd's AuthStatusRequest: a log index
 * ```
 *
 * `featuresPurged` records that no log holds an entry that etcd cannot apply, so it must not be such an entry itself.
 * It is therefore sent as an `AuthStatusRequest`, which etcd skips without looking inside (etcd v3.7.1
 * server/etcdserver/apply/apply.go, noSideEffect).
 */
import { counterFromHalves, textOf } from '@kv/base';
import { tagOf, WireReader, WireType, WireWriter } from '@kv/wire';
import type { FeaturesPurgedCommand, FeatureSwitchCommand } from './command.js';

const NUMBER_FIELD = 1;
const NAME_FIELD = 2;
const PURGED_FIELD = 20_003;

export function encodeFeatureSwitch(name: string, isAllowed: boolean): Uint8Array {
  return Buffer.concat([encodeNumber(Number(isAllowed)), encodeText(name, NAME_FIELD)]);
}

export function decodeFeatureSwitch(bytes: Buffer): FeatureSwitchCommand {
  const name = decodeText(bytes, NAME_FIELD);
  return { type: 'featureSwitch', name, isAllowed: decodeNumber(bytes) === 1 };
}

export function encodeFeaturesPurged(index: number): Uint8Array {
  return encodeNumber(index, PURGED_FIELD);
}

/**
 * Decodes a `featuresPurged` command. Returns undefined for an ordinary `AuthStatusRequest`, which etcd writes to the
 * log.
 */
export function decodeFeaturesPurged(bytes: Buffer): FeaturesPurgedCommand | undefined {
  const index = decodeNumber(bytes, PURGED_FIELD);
  return index === 0 ? undefined : { type: 'featuresPurged', index };
}

/** Encodes a number, by default in field 1. `value` must be a non-negative safe integer. */
export function encodeNumber(value: number, field: number = NUMBER_FIELD): Uint8Array {
  return new WireWriter().uint32(tagOf(field, WireType.varint)).int64(BigInt(value)).finish();
}

/** Reads a number from a request. A field that is missing or negative gives 0. */
export function decodeNumber(bytes: Buffer, field: number = NUMBER_FIELD): number {
  const reader = new WireReader(bytes);
  let value = 0;
  while (reader.next()) {
    if (reader.is(field, WireType.varint)) value = counterFromHalves(reader.low, reader.high);
  }
  return Math.max(0, value);
}

export function encodeText(text: string, field: number): Uint8Array {
  return new WireWriter().uint32(tagOf(field, WireType.length)).string(text).finish();
}

/** Reads a text from a request. A field that is missing gives an empty one. */
export function decodeText(request: Uint8Array, field: number): string {
  const reader = new WireReader(request);
  let text = '';
  while (reader.next()) {
    if (reader.is(field, WireType.length)) text = textOf(request.subarray(reader.from, reader.to));
  }
  return text;
}
