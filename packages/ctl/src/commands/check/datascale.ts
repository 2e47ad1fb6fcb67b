/** `check datascale`: measures how much memory a member needs for a given number of keys. */
import type { ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import { kvService } from '@kv/proto/kv';
import type { CommandContext } from '../../context.js';
import { ExitCode } from '../../exit.js';
import { errorText } from '../../connect/error-text.js';
import { compact, defragmentAll, deleteKeys, drawProgress, prepare, putMaker } from './cluster.js';
import { LoadMeter, errorLines } from './load.js';
import { orFail } from '../shared/calls.js';
import { residentBytes } from './memory-metric.js';

interface Model {
  readonly pairs: number;
  readonly clients: number;
}
const MODELS = {
  s: { pairs: 10_000, clients: 50 },
  m: { pairs: 100_000, clients: 200 },
  l: { pairs: 1_000_000, clients: 500 },
  xl: { pairs: 3_000_000, clients: 1_000 },
} as const satisfies Readonly<Record<string, Model>>;

const KEY_BYTES = 512;
const VALUE_BYTES = 512;
const BYTES_PER_MEGABYTE = 1024 * 1024;

export async function datascale(context: CommandContext): Promise<ExitCode> {
  const { flags, io } = context;
  const { model, prefix, configuration, clients } = await prepare<Model>(
    context,
    MODELS,
    '',
    Infinity,
  );
  const memory = (): Promise<number | undefined> => residentBytes(configuration.config, io);
  const before = await memory();
  if (before === undefined) return unreadable(context, 'before');
  io.stdout(
    `Start data scale check for work load [${model.pairs} key-value pairs, ${KEY_BYTES + VALUE_BYTES} bytes per key-value, ${model.clients} concurrent clients].\n`,
  );
  const errors = await putAll(context, clients, model, prefix);
  const after = await memory();
  if (after === undefined) return unreadable(context, 'after');
  const revision = await orFail(deleteKeys(clients[0], prefix, Infinity));
  if (flags.bool('auto-compact')) await compact(context, clients[0], revision);
  if (flags.bool('auto-defrag')) await defragmentAll(context, configuration);
  io.stdout(errorLines(errors));
  if (errors.size > 0) return ExitCode.error;
  const megabytes = ((after - before) / BYTES_PER_MEGABYTE).toFixed(2);
  io.stdout(`PASS: Approximate system memory used : ${megabytes} MB.\n`);
  return ExitCode.success;
}

function unreadable({ io }: CommandContext, when: 'before' | 'after'): ExitCode {
  io.stdout(`FAIL: Could not read process_resident_memory_bytes ${when} the put operations.\n`);
  return ExitCode.error;
}

/** Puts as fast as possible, with one request in flight per client. */
async function putAll(
  context: CommandContext,
  clients: readonly RawClient[],
  { pairs }: Model,
  prefix: ByteString,
): Promise<ReadonlyMap<ByteString, number>> {
  const meter = new LoadMeter();
  const makePut = putMaker(prefix, KEY_BYTES, VALUE_BYTES);
  const step = pairs / 100;
  let begun = 0;
  let done = 0;
  const worker = async (client: RawClient): Promise<void> => {
    while (begun < pairs) {
      begun += 1;
      try {
        await client.call(kvService.put, makePut(), { timeoutMs: Infinity });
      } catch (error) {
        meter.failed(errorText(error));
      }
      done += 1;
      if (done % step === 0) drawProgress(context, done, pairs);
    }
  };
  await Promise.all(clients.map(worker));
  return meter.stats(0).errors;
}
