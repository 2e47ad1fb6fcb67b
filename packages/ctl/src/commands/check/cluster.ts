/** The setup and cleanup that `check perf` and `check datascale` share. */
import { quote, toBytes, type ByteString } from '@kv/cli';
import type { RawClient } from '@kv/client/raw';
import {
  CompactionRequest,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  kvService,
} from '@kv/proto/kv';
import { maintenanceService } from '@kv/proto/maintenance';
import type { Configuration } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { ExitCode, ExitError } from '../../exit.js';
import { shellBytes } from '../../print/words.js';
import { orFail } from '../shared/calls.js';
import { prefixEnd, range } from '../shared/range.js';
import { loadModel } from './load.js';

/** The time limit of each step of the cleanup. */
const TIDY_MS_MAX = 30_000;

/**
 * Looks up the model that `--load` names, and opens its clients, each with its own connection. Throws `ExitError` if there are keys
 * below `--prefix`. `hint` is the quotation mark around the command in that message.
 */
export async function prepare<Model extends { readonly clients: number }>(
  context: CommandContext,
  models: Readonly<Record<'s' | 'm' | 'l' | 'xl', Model>>,
  hint: '' | "'",
  timeoutMs: number,
): Promise<{
  model: Model;
  prefix: ByteString;
  configuration: Configuration;
  clients: readonly [RawClient, ...RawClient[]];
}> {
  const name = context.flags.string('load');
  const model = loadModel(models, name);
  if (model === undefined) throw new ExitError(ExitCode.badFeature, `unknown load option ${name}`);
  const prefix = context.flags.string('prefix');
  const configuration = await context.configure();
  const open = (): Promise<RawClient> => configuration.connect(configuration.config.endpoints);
  const clients: [RawClient, ...RawClient[]] = [await open()];
  while (clients.length < model.clients) clients.push(await open());
  const request = RangeRequest.create({ ...range(prefix, prefixEnd(prefix)), limit: 1n });
  const { kvs } = await orFail(clients[0].call(kvService.range, request, { timeoutMs }));
  if (kvs.length === 0) return { model, prefix, configuration, clients };
  throw new ExitError(
    ExitCode.invalidInput,
    `prefix ${quote(prefix)} has keys. Delete with ${hint}etcdctl del --prefix ${shellBytes(prefix)}${hint} first`,
  );
}

/** Makes puts of random keys under a prefix; a key has `keyBytes` after the prefix, most of them zero. */
export function putMaker(
  prefix: ByteString,
  keyBytes: number,
  valueBytes: number,
): () => PutRequest {
  const start = toBytes(prefix);
  const value = new Uint8Array(valueBytes);
  return () => {
    const key = new Uint8Array(start.length + keyBytes);
    key.set(start);
    crypto.getRandomValues(key.subarray(start.length, start.length + 8));
    return PutRequest.create({ key, value });
  };
}

/** Deletes the keys. Rejects with the call's failure; resolves with the revision of the deletion. */
export async function deleteKeys(
  client: RawClient,
  prefix: ByteString,
  timeoutMs: number = TIDY_MS_MAX,
): Promise<bigint> {
  const request = DeleteRangeRequest.create(range(prefix, prefixEnd(prefix)));
  const { header } = await client.call(kvService.deleteRange, request, { timeoutMs });
  return header?.revision ?? 0n;
}

export async function compact(
  { io }: CommandContext,
  client: RawClient,
  revision: bigint,
): Promise<void> {
  io.stdout(`Compacting with revision ${revision}\n`);
  const request = CompactionRequest.create({ revision, physical: true });
  await orFail(client.call(kvService.compact, request, { timeoutMs: TIDY_MS_MAX }));
  io.stdout(`Compacted with revision ${revision}\n`);
}

export async function defragmentAll(
  { io }: CommandContext,
  { config, connect }: Configuration,
): Promise<void> {
  for (const endpoint of config.endpoints) {
    io.stdout(`Defragmenting ${quote(endpoint)}\n`);
    const client = await connect([endpoint]);
    await orFail(client.call(maintenanceService.defragment, {}, { timeoutMs: TIDY_MS_MAX }));
    io.stdout(`Defragmented ${quote(endpoint)}\n`);
  }
}

/** Draws a progress bar on standard error, if that is a terminal. */
export function drawProgress({ io }: CommandContext, done: number, total: number): void {
  if (!io.drawsProgress) return;
  const columns = 40;
  const filled = Math.round((columns * done) / total);
  const bar = `${'='.repeat(filled)}${' '.repeat(columns - filled)}`;
  io.stderr(`\r${done} / ${total} [${bar}] ${Math.round((100 * done) / total)}%`);
  if (done === total) io.stderr('\n');
}
