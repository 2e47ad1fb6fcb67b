/**
 * The feature `idempotency-keys`: the cluster keeps the results of writes that carry a key, so that a retry is not applied again. Its
 * entries wrap other requests and use an index in memory, so they are commands of their own, which `state/kept-results.ts` applies.
 */
import type { TableName } from '@kv/mvcc';
import { featureSetFormat, releaseOf } from '@kv/mvcc/internal';
import type { Command, ResultsTickCommand } from '../command.js';
import { decodeKeyedWrite } from '../keyed-write.js';
import { defineFeature, featureField, type Decoders } from './define.js';
import type { FeatureField, SwitchableFeature } from '../feature.js';

/** The pages of results, by page number. */
export const RESULT_PAGES: TableName = 'table/idempotency-results';
/** One row with the epoch, the limits and the clock of the results. */
export const RESULTS_STATE: TableName = 'table/idempotency-state';

export const KEYED_WRITE_FIELD: FeatureField = featureField(20_011);
export const RESULTS_TICK_FIELD: FeatureField = featureField(20_012);

const NUMBER_BYTES = 6;

export function encodeResultsTick(tick: Omit<ResultsTickCommand, 'type'>): Buffer {
  return encodeNumbers([tick.epoch, tick.timeMs, tick.retentionMs, tick.bytesMax]);
}

function decodeResultsTick(bytes: Buffer): ResultsTickCommand {
  const [epoch = 0, timeMs = 0, retentionMs = 0, bytesMax = 0] = decodeNumbers(bytes);
  return { type: 'resultsTick', epoch, timeMs, retentionMs, bytesMax };
}

/** Encodes whole numbers below 2^48. They are big-endian, so that they sort correctly as the keys of rows. */
export function encodeNumbers(numbers: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(NUMBER_BYTES * numbers.length);
  numbers.forEach((value, n) => bytes.writeUIntBE(value, NUMBER_BYTES * n, NUMBER_BYTES));
  return bytes;
}

export function decodeNumbers(bytes: Buffer): number[] {
  return Array.from({ length: bytes.length / NUMBER_BYTES }, (_, n) =>
    bytes.readUIntBE(NUMBER_BYTES * n, NUMBER_BYTES),
  );
}

export const idempotencyKeys: SwitchableFeature & Decoders = defineFeature({
  name: 'idempotency-keys',
  release: releaseOf(featureSetFormat),
  flag: '--idempotency-keys',
  isWanted: ({ idempotencyRetentionMs = 0 }) => idempotencyRetentionMs > 0,
  turnOnField: 20_010,
  entries: [],
  commands: new Map<FeatureField, (bytes: Buffer) => Command>([
    [KEYED_WRITE_FIELD, (bytes) => decodeKeyedWrite(bytes, 0, bytes.length)],
    [RESULTS_TICK_FIELD, decodeResultsTick],
  ]),
  tables: [RESULT_PAGES, RESULTS_STATE],
  // A backup lacks the results of later writes. Without its epoch, the restored cluster does not claim to know about them.
  tablesNotRestored: [RESULTS_STATE],
});
