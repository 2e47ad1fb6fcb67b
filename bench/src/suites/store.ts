/** A big store: load it, weigh it, restart it, count and read it. Time must grow with the number of keys and no faster. */
import { RangeRequest, kvService } from '@kv/proto';
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { Contender } from '../contenders.js';
import { keyOf, loadByPuts } from '../loader.js';
import { diskBytes, residentBytes } from '../measured-member.js';
import type { Options } from '../options.js';
import { figure } from '../report.js';
import type { Side } from '../side.js';
import { median } from '../statistics.js';

const SHAPE = { connections: 10, streams: 100 };
const PAGE_KEYS = 10_000;
const COUNTS = 20;
const MEBIBYTE = 1024 * 1024;

/** One side's figures; the load's latency is that of its puts. */
interface StoreFigures {
  readonly loadPerSecond: number;
  readonly p99Ms: number;
  readonly residentMiB: number;
  readonly diskMiB: number;
  readonly restartMs: number;
  readonly residentAfterRestartMiB: number;
  readonly countMs: number;
  readonly pagesMs: number;
}

const PREFIX = { key: Buffer.from('/bench/'), rangeEnd: Buffer.from('/bench0') };

async function timed(run: () => Promise<void>): Promise<number> {
  const startedMs = performance.now();
  await run();
  return performance.now() - startedMs;
}

function expectCount(side: Side, what: string, found: number, keys: number): void {
  if (found !== keys) {
    throw new Error(`${side.name}: ${what} finds ${String(found)} of ${String(keys)} keys`);
  }
}

async function count(side: Side, keys: number): Promise<void> {
  const request = RangeRequest.create({ ...PREFIX, countOnly: true });
  const response = await side.client.unary(kvService.range, request);
  expectCount(side, 'counting', Number(response.count), keys);
}

/** Field 2 of RangeResponse, a KeyValue, and its field 1, the key, as tags of the protobuf encoding. */
const KVS_TAG = 0x12;
const KEY_TAG = 0x0a;

function varintAt(bytes: Buffer, at: number): { readonly value: number; readonly end: number } {
  let [value, scale, end] = [0, 1, at];
  for (;;) {
    const byte = bytes.readUInt8(end);
    end += 1;
    value += (byte & 0x7f) * scale;
    scale *= 128;
    if (byte < 0x80) return { value, end };
  }
}

/** The number of keys in a response and the last of them, without making objects of the rest: the client must not be what is measured. */
export function scanPage(response: Buffer): { readonly keys: number; readonly last: Buffer } {
  let [keys, at] = [0, 0];
  let last: Buffer = Buffer.alloc(0);
  while (at < response.length) {
    const tag = varintAt(response, at);
    const field = varintAt(response, tag.end);
    // Fields of length (wire type 2) are skipped by it; the others of this message are single varints.
    at = (tag.value & 7) === 2 ? field.end + field.value : field.end;
    if (tag.value !== KVS_TAG) continue;
    keys += 1;
    const head = varintAt(response, field.end);
    if (head.value !== KEY_TAG) continue;
    const key = varintAt(response, head.end);
    last = response.subarray(key.end, key.end + key.value);
  }
  return { keys, last };
}

/** Reads every key in pages, all at one revision. */
async function readPages(
  side: Side,
  keys: number,
  revision: bigint,
  pageKeys: number,
): Promise<void> {
  let found = 0;
  let from: Buffer = PREFIX.key;
  while (found < keys) {
    const request = RangeRequest.create({
      key: from,
      rangeEnd: PREFIX.rangeEnd,
      limit: BigInt(pageKeys),
      revision,
    });
    const page = scanPage(await side.client.unaryBytes(kvService.range, request));
    if (page.keys === 0) break;
    found += page.keys;
    from = Buffer.concat([page.last, Buffer.of(0)]);
  }
  expectCount(side, 'paging', found, keys);
  const lastKey = from.subarray(0, -1);
  if (!lastKey.equals(keyOf(keys - 1))) {
    throw new Error(`${side.name}: the last page ends with ${lastKey.toString()}`);
  }
}

/** Returns the milliseconds of a list, and rejects unless it has all `keys` of the loader. */
export async function timeList(side: Side, keys: number, pageKeys: number): Promise<number> {
  const revision = BigInt(await side.revision());
  return timed(() => readPages(side, keys, revision, pageKeys));
}

async function measure(side: Side, keys: number): Promise<StoreFigures> {
  await side.start();
  const load = await loadByPuts(side, keys, SHAPE);
  const residentMiB = residentBytes(side.leader) / MEBIBYTE;
  const diskMiB = diskBytes(side.leader) / MEBIBYTE;
  await side.stop();
  const restartMs = await side.start();
  const residentAfterRestartMiB = residentBytes(side.leader) / MEBIBYTE;
  const countsMs: number[] = [];
  for (let i = 0; i < COUNTS; i += 1) countsMs.push(await timed(() => count(side, keys)));
  const pagesMs = await timeList(side, keys, PAGE_KEYS);
  return {
    loadPerSecond: load.perSecond,
    p99Ms: load.p99Ms ?? Number.NaN,
    residentMiB,
    diskMiB,
    restartMs,
    residentAfterRestartMiB,
    countMs: median(countsMs),
    pagesMs,
  };
}

/** `open` returns a side that has not been started. Only one side runs at a time, so that memory and disk are its own. */
export function compareStores(
  { keys, rounds, baseline }: Pick<Options, 'keys' | 'rounds' | 'baseline'>,
  open: (contender: Contender) => Side,
  say: (line: string) => void,
): Promise<Comparison[]> {
  return runContest<keyof StoreFigures>({
    section: `${figure(keys)} keys of 32 B with 256 B`,
    rows: [
      ['loadPerSecond', 'load by single puts 10x100', 'requests/s', 'more'],
      ['p99Ms', 'p99 of those puts', 'ms'],
      ['residentMiB', 'resident memory after the load', 'MiB'],
      ['residentAfterRestartMiB', 'resident memory after a restart', 'MiB'],
      ['diskMiB', 'disk', 'MiB'],
      ['restartMs', 'restart until a linearizable read is answered', 'ms'],
      ['countMs', 'count all', 'ms'],
      ['pagesMs', `read all in pages of ${figure(PAGE_KEYS)}`, 'ms'],
    ],
    headline: 'loadPerSecond',
    options: { rounds, baseline },
    say,
    measure: async (contender) => {
      await using side = open(contender);
      return await measure(side, keys);
    },
  });
}
