/** One member on one storage engine: what it does in a second, and what that takes. */
import { CompactionRequest, kvService } from '@kv/proto';
import { LARGE_VALUE_BYTES, loadLarge } from '../large-values.js';
import { loadByPuts, readScattered } from '../loader.js';
import { diskBytes, residentBytes } from '../measured-member.js';
import type { Side } from '../side.js';

const CROWD = { connections: 100, streams: 1 };
const BULK = { connections: 10, streams: 100 };
const MEBIBYTE = 1024 * 1024;

/** By the name of the figure, with its unit. */
export type EngineFigures = Readonly<Record<string, number>>;

/** All of it with small values, and a few large ones at the end. */
export async function measureEngine(side: Side, keys: number): Promise<EngineFigures> {
  await side.start();
  const puts = await loadByPuts(side, Math.ceil(keys / 10), CROWD);
  const load = await loadByPuts(side, keys, BULK);
  const residentMiB = residentBytes(side.leader) / MEBIBYTE;
  const diskMiB = diskBytes(side.leader) / MEBIBYTE;
  // The first puts are overwritten by now.
  const compactionMs = await compact(side);
  await side.stop();
  const restartMs = await side.start();
  const reads = await readScattered(side, keys, Math.ceil(keys / 4), BULK);
  const large = await loadLarge(side, 3000);
  return {
    'puts/s, 100 connections': puts.perSecond,
    '– p99, ms': puts.p99Ms ?? Number.NaN,
    [`puts/s, loading ${keys.toLocaleString('en-US')} keys`]: load.perSecond,
    '– memory afterwards, MiB': residentMiB,
    '– disk afterwards, MiB': diskMiB,
    'compaction, ms': compactionMs,
    'restart, ms': restartMs,
    'reads/s of scattered keys': reads.perSecond,
    'puts of 100 kB, MB/s': (large.perSecond * LARGE_VALUE_BYTES) / 1e6,
    '– p99 of them, ms': large.p99Ms ?? Number.NaN,
  };
}

/** Until everything that it drops has been removed. */
async function compact(side: Side): Promise<number> {
  const revision = BigInt(await side.revision());
  const startedMs = performance.now();
  await side.client.unary(
    kvService.compact,
    CompactionRequest.create({ revision, physical: true }),
  );
  return performance.now() - startedMs;
}
