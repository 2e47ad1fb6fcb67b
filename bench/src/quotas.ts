/**
 * `pnpm --filter @kv/bench quotas`: the CPU time of a put on one member without quotas, with many, and with many that also have a rate. The
 * members are loaded at the same time, because a shared machine's speed can change by a tenth from one second to the next. Exits with 1 if quotas cost over 5 %.
 *
 * V8 optimizes each process differently, by up to 5 %, so the rounds are repeated with new processes. These begin with a store that has its
 * quotas already. Otherwise only some of them would have served other requests than puts, which slows puts by itself.
 */
import { ok } from 'node:assert';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { BIN, eventually, Member } from '@kv/harness';
import { kvService, PutRequest, RangeRequest } from '@kv/proto';
import { QuotaListRequest, quotasService } from '@kv/proto/quotas';
import { Command, InvalidArgumentError } from 'commander';
import { LoadConnection } from './load-connection.js';
import { describeMachine } from './machine.js';
import { startMeasured } from './measured-member.js';
import { processorMicrosOf } from './proc.js';
import { markdownTable } from './report.js';
import { framed, RpcClient } from './rpc-client.js';

const KEYS = 100_000;
/** These puts create all keys, and last until V8's compilers have finished. */
const WARM_UP_PUTS = 300_000;
const EXTRA_PERCENT_MAX = 5;
/** No limit is reached, so that all members store the same. */
const LIMIT = 10n ** 12n;
const PATIENCE = { timeoutMs: 600_000, intervalMs: 250 };

function positive(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Not a whole number above 0.');
  return Number(text);
}

const options = new Command('pnpm --filter @kv/bench quotas')
  .description('Compares the CPU time of a put with and without quotas by prefix.')
  .option('--quotas <number>', 'prefixes, over which the puts are spread', positive, 1000)
  .option('--puts <number>', 'puts of each member in a round', positive, 50_000)
  .option('--rounds <number>', 'rounds of each process', positive, 5)
  .option('--processes <number>', 'processes of each member, one after the other', positive, 8)
  .option('--streams <number>', 'puts in flight', positive, 64)
  .option('--baseline <program>', 'also measures this bin/etcd of another build, without quotas')
  .option('--port <number>', 'the first of eight', positive, 21_750)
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
const ours = join(BIN, 'etcd');
const variants = [
  { name: 'no quotas', program: ours, rate: undefined },
  { name: `${options.quotas} quotas`, program: ours, rate: 0n },
  { name: `${options.quotas} quotas with rates`, program: ours, rate: LIMIT },
  ...(options.baseline === undefined
    ? []
    : [{ name: 'baseline', program: resolve(options.baseline), rate: undefined }]),
];
const sides = await Promise.all(
  variants.map(async (variant, n) => {
    const port = options.port + 2 * n;
    const member = await Member.create({
      program: variant.program,
      dataDir: join(directory, `m${n}`),
      clientUrl: `http://127.0.0.1:${port}`,
      peerUrl: `http://127.0.0.1:${port + 1}`,
      args: ['--quota-backend-bytes=-1'],
      cwd: directory,
      env: { HOME: directory },
      warmsUp: true,
      lineTimeoutMs: PATIENCE.timeoutMs,
    });
    return { ...variant, port, member, micros: [] as number[] };
  }),
);
type Side = (typeof sides)[number];

const preparedDirOf = ({ member }: Side): string => `${member.dataDir}-prepared`;

async function start({ member }: Side): Promise<void> {
  await startMeasured(member);
  await eventually(async () => {
    ok((await fetch(`${member.clientUrl}/readyz`)).ok, 'the member is not ready');
  }, PATIENCE);
}

async function setQuotas({ member, rate }: Side): Promise<void> {
  const client = new RpcClient(member.clientUrl);
  try {
    await client.unary(kvService.range, RangeRequest.create({ key: Buffer.from('ready') }));
    if (rate === undefined) return;
    for (let n = 0; n < options.quotas; n++) {
      const limits = { maxBytes: LIMIT, maxKeys: LIMIT, maxBytesPerSecond: rate };
      await client.unary(quotasService.set, { prefix: Buffer.from(prefixOf(n)), ...limits });
    }
    await eventually(async () => {
      const { quotas } = await client.unary(quotasService.list, QuotaListRequest.create());
      ok(!quotas.some(({ counting }) => counting), 'the quotas are not counted');
    }, PATIENCE);
  } finally {
    client.close();
  }
}

/** Returns the microseconds of CPU time for one put, in all threads of the member. */
async function measure({ member, port }: Side, puts: number): Promise<number> {
  const before = processorMicrosOf(member.process.pid);
  let sent = 0;
  await new LoadConnection({
    host: '127.0.0.1',
    port,
    path: kvService.put.path,
    streams: options.streams,
    nextBody: () => (sent < puts ? bodies[sent++ % KEYS] : undefined),
    onAnswer: () => undefined,
  }).done;
  return (processorMicrosOf(member.process.pid) - before) / puts;
}

// The members are killed on exit, which a signal's default action would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
process.once('exit', () => {
  for (const { member } of sides) member.processes.at(-1)?.kill('SIGKILL');
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
});
try {
  for (const side of sides) {
    await start(side);
    await setQuotas(side);
    await side.member.stop();
    cpSync(side.member.dataDir, preparedDirOf(side), { recursive: true });
  }
  for (let n = 0; n < options.processes; n++) {
    // The member that starts and connects first may have an advantage, so each has every position in turn.
    const first = n % sides.length;
    const ordered = [...sides.slice(first), ...sides.slice(0, first)];
    for (const side of ordered) {
      await side.member.kill();
      side.member.deleteData();
      cpSync(preparedDirOf(side), side.member.dataDir, { recursive: true });
      await start(side);
    }
    await Promise.all(ordered.map((side) => measure(side, WARM_UP_PUTS)));
    for (let round = 0; round < options.rounds; round++) {
      await Promise.all(
        ordered.map(async (side) => side.micros.push(await measure(side, options.puts))),
      );
    }
  }
} finally {
  await Promise.all(sides.map(({ member }) => member.kill()));
}

/** The mean, because a full garbage collection falls into another round on each side, and a median would compare rounds with and without one. */
const meanOf = ({ micros }: Side): number =>
  micros.reduce((sum, each) => sum + each, 0) / micros.length;
const [plainMicros = NaN] = sides.map(meanOf);
const extraPercentOf = (side: Side): number => 100 * (meanOf(side) / plainMicros - 1);

const rows = sides.map((side) => [
  side.name,
  meanOf(side).toFixed(2),
  extraPercentOf(side).toFixed(1),
]);
const table = markdownTable(['member', 'µs of CPU time for a put', '% more than without'], rows);
process.stdout.write(`${describeMachine().join('\n')}\n\n${table}\n`);
if (sides.some((side) => side.rate !== undefined && extraPercentOf(side) > EXTRA_PERCENT_MAX)) {
  process.exitCode = 1;
}
