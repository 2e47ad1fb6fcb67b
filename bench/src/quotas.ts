/**
 * `pnpm --filter @kv/bench quotas`: the CPU time of a put on one member without quotas, with many, and with many that also have a rate. All
 * members run from the start and take turns, so that a machine whose speed drifts affects them alike. Each side has several processes,
 * because two that are set up alike differ by up to 5 % for as long as they run. Exits with 1 if quotas cost over 5 %.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { kvService, PutRequest, RangeRequest } from '@kv/proto';
import { QuotaListRequest, quotasService } from '@kv/proto/quotas';
import { Command, InvalidArgumentError } from 'commander';
import { Service, until } from './control-plane/services.js';
import { LoadConnection } from './load-connection.js';
import { describeMachine } from './machine.js';
import { processorMicrosOf } from './proc.js';
import { root } from './reference.js';
import { markdownTable } from './report.js';
import { framed, RpcClient } from './rpc-client.js';
import { median } from './statistics.js';

const KEYS = 100_000;
const EXTRA_PERCENT_MAX = 5;
/** No limit is reached, so that all members store the same. */
const LIMIT = 10n ** 12n;

function positive(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Not a whole number above 0.');
  return Number(text);
}

const options = new Command('pnpm --filter @kv/bench quotas')
  .description('Compares the CPU time of a put with and without quotas by prefix.')
  .option('--quotas <number>', 'prefixes, over which the puts are spread', positive, 1000)
  .option('--puts <number>', 'puts of each member in a round', positive, 50_000)
  .option('--rounds <number>', 'rounds after the first, which only warms up', positive, 11)
  .option('--processes <number>', 'members of each kind', positive, 6)
  .option('--streams <number>', 'puts in flight', positive, 64)
  .option('--baseline <program>', 'also measures this bin/etcd of another build, without quotas')
  .option('--port <number>', 'the first of two for each member', positive, 21_750)
  .parse()
  .opts<
    Record<'quotas' | 'puts' | 'rounds' | 'processes' | 'streams' | 'port', number> & {
      baseline?: string;
    }
  >();

const prefixOf = (n: number): string => `/tenant-${String(n % options.quotas).padStart(5, '0')}/`;
const bodies = Array.from({ length: KEYS }, (_, n) => {
  // Consecutive puts go to prefixes that are far apart, so that no lookup profits from the one before.
  const key = Buffer.from(prefixOf(n * 7919) + String(n).padStart(18, '0'));
  return framed(
    kvService.put.request.encode(PutRequest.create({ key, value: Buffer.alloc(256, n) })),
  );
});

const directory = mkdtempSync(join(tmpdir(), 'kv-bench-'));
const ours = join(root, 'bin', 'etcd');
const sides = [
  { name: 'no quotas', program: ours, rate: undefined },
  { name: `${options.quotas} quotas`, program: ours, rate: 0n },
  { name: `${options.quotas} quotas with rates`, program: ours, rate: LIMIT },
  ...(options.baseline === undefined
    ? []
    : [{ name: 'baseline', program: resolve(options.baseline), rate: undefined }]),
].map((side) => ({ ...side, micros: new Array<number>(options.rounds).fill(0) }));
type Side = (typeof sides)[number];

const members = Array.from({ length: options.processes }, () => sides)
  .flat()
  .map((side, n) => ({
    side,
    port: options.port + 2 * n,
    service: new Service(`m${n}`, directory, side.program),
  }));
type Member = (typeof members)[number];

async function start({ service, port, side: { rate } }: Member): Promise<void> {
  const url = `http://127.0.0.1:${port}`;
  service.start([
    `--data-dir=${join(directory, service.name)}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
    '--quota-backend-bytes=-1',
  ]);
  await until('the member serves', [service], async () => (await fetch(`${url}/readyz`)).ok);
  const client = new RpcClient(url);
  try {
    await client.unary(kvService.range, RangeRequest.create({ key: Buffer.from('ready') }));
    if (rate === undefined) return;
    for (let n = 0; n < options.quotas; n++) {
      const limits = { maxBytes: LIMIT, maxKeys: LIMIT, maxBytesPerSecond: rate };
      await client.unary(quotasService.set, { prefix: Buffer.from(prefixOf(n)), ...limits });
    }
    await until('the quotas are counted', [service], async () => {
      const { quotas } = await client.unary(quotasService.list, QuotaListRequest.create());
      return quotas.every(({ counting }) => !counting);
    });
  } finally {
    client.close();
  }
}

/** Returns the microseconds of CPU time for one put, in all threads of the member. */
async function measure({ service, port }: Member): Promise<number> {
  const before = processorMicrosOf(service.pid);
  let sent = 0;
  await new LoadConnection({
    host: '127.0.0.1',
    port,
    path: kvService.put.path,
    streams: options.streams,
    nextBody: () => (sent < options.puts ? bodies[sent++ % KEYS] : undefined),
    onAnswer: () => undefined,
  }).done;
  return (processorMicrosOf(service.pid) - before) / options.puts;
}

// The members are killed on exit, which a signal's default action would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
process.once('exit', () => {
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});
try {
  for (const member of members) await start(member);
  for (let round = 0; round <= options.rounds; round++) {
    const first = round % members.length;
    for (const member of [...members.slice(first), ...members.slice(0, first)]) {
      const share = (await measure(member)) / options.processes;
      const { micros } = member.side;
      if (round > 0) micros[round - 1] = (micros[round - 1] ?? 0) + share;
    }
  }
} finally {
  await Promise.all(members.map(({ service }) => service.stop()));
}

/** The median of the rounds' own ratios, because the members grow, and with them the cost of a put. */
function extraPercentOf({ micros }: Side): number {
  return 100 * (median(micros.map((each, n) => each / (sides[0]?.micros[n] ?? NaN))) - 1);
}

const rows = sides.map((side) => [
  side.name,
  median(side.micros).toFixed(2),
  extraPercentOf(side).toFixed(1),
]);
const table = markdownTable(['member', 'µs of CPU time for a put', '% more than without'], rows);
process.stdout.write(`${describeMachine().join('\n')}\n\n${table}\n`);
if (sides.some((side) => side.rate !== undefined && extraPercentOf(side) > EXTRA_PERCENT_MAX)) {
  process.exitCode = 1;
}
