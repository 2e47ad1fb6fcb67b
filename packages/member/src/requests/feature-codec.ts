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
import { allocate, counterFromHalves, finished, utf8 } from '@kv/base';
import {
  lengthFieldSize,
  varintSize,
  WireReader,
  WireType,
  writeLengthPrefix,
  writeVarint,
} from '@kv/wire';
import type { FeaturesPurgedCommand, FeatureSwitchCommand } from './command.js';

const NUMBER_FIELD = 1;
const NUMBER_TAG = 0x08;
const NAME_FIELD = 2;
const PURGED_FIELD = 20_003;
const PURGED_TAG: number = PURGED_FIELD * 8;

export function encodeFeatureSwitch(name: string, isAllowed: boolean): Uint8Array {
  const text = utf8(name);
  const bytes = allocate(2 + lengthFieldSize(NAME_FIELD, text.length));
  bytes[0] = NUMBER_TAG;
  bytes[1] = isAllowed ? 1 : 0;
  const at = writeLengthPrefix(bytes, 2, NAME_FIELD, text.length);
  bytes.set(text, at);
  return finished(bytes, at + text.length);
}

export function decodeFeatureSwitch(bytes: Buffer): FeatureSwitchCommand {
  const reader = new WireReader(bytes);
  let name = '';
  while (reader.next()) {
    if (reader.is(NAME_FIELD, WireType.length))
      name = bytes.toString('utf8', reader.from, reader.to);
  }
  return { type: 'featureSwitch', name, isAllowed: decodeNumber(bytes) === 1 };
}

export function encodeFeaturesPurged(index: number): Uint8Array {
  const bytes = allocate(varintSize(PURGED_TAG) + varintSize(index));
  return finished(bytes, writeVarint(bytes, writeVarint(bytes, 0, PURGED_TAG), index));
}

/**
 * Decodes a `featuresPurged` command. Returns undefined for an ordinary `AuthStatusRequest`, which etcd writes to the
 * log.
 */
export function decodeFeaturesPurged(bytes: Buffer): FeaturesPurgedCommand | undefined {
  const index = decodeNumber(bytes, PURGED_FIELD);
  return index === 0 ? undefined : { type: 'featuresPurged', index };
}

/** Encodes a number, by default in field 1. `field` must be below 16, and `value` must be a non-negative safe integer. */
export function encodeNumber(value: number, field: number = NUMBER_FIELD): Uint8Array {
  const bytes = allocate(1 + varintSize(value));
  bytes[0] = field << 3;
  return finished(bytes, writeVarint(bytes, 1, value));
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
