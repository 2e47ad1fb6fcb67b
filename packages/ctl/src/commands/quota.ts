/** `quota`: sets, lists and deletes quotas by prefix. */
import { setTimeout as sleep } from 'node:timers/promises';
import { bytesText } from '@kv/base/sizes';
import { fromText, toBytes, type ByteString, type FlagSet } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import type { UnaryMethod } from '@kv/proto';
import { quotasService, type QuotaListResponse } from '@kv/proto/quotas';
import { decodeText } from '@kv/wire';
import { errorText } from '../connect/error-text.js';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { counted } from '../doctor/judge/text.js';
import { badArgs, ExitCode, ExitError } from '../exit.js';
import { header, object } from '../print/json-shapes.js';
import { always } from '../print/json-value.js';
import { sentenceReport } from '../print/reports.js';
import { quotaRows, type QuotaRow } from '../top/quotas.js';
import { oneArgument } from './shared/calls.js';
import { nameText } from './top/frame.js';

const POLL_MS = 100;
const GRPC_UNIMPLEMENTED = 12;
/** InvalidArgument, NotFound and FailedPrecondition, with which the service explains a refusal in a full sentence. */
const GRPC_REFUSALS: readonly (number | undefined)[] = [3, 5, 9];
/** The limit that leaves the present one as it is. */
const UNCHANGED = -1n;

/** `quota set`: succeeds only once the quota is in effect. */
export async function set(context: CommandContext): Promise<ExitCode> {
  const { flags, args, io } = context;
  const prefix = oneArgument(args, 'quota set command needs one prefix');
  if (!['bytes', 'keys', 'bytes-per-second'].some((name) => flags.isSet(name))) {
    throw badArgs('quota set command needs --bytes, --keys or --bytes-per-second');
  }
  if (flags.int('keys') < 0n) throw badArgs('--keys must not be negative');
  const request = {
    prefix: toBytes(prefix),
    maxBytes: sizeFlag(flags, 'bytes'),
    maxKeys: flags.isSet('keys') ? flags.int('keys') : UNCHANGED,
    maxBytesPerSecond: sizeFlag(flags, 'bytes-per-second'),
  };
  const session = await context.open();
  const response = await call(session, quotasService.set, request);
  const row = await untilCounted(session, prefix, Number(flags.duration('wait') / 1_000_000n));
  const sentence = `Quota of ${nameText(prefix)} is in effect: ${useText(row)}`;
  session.printer.report(sentenceReport(quotasService.set, response, sentence));
  if (/[\p{L}\p{N}]$/u.test(decodeText(prefix) ?? '')) {
    io.stderr(
      `Warning: the prefix does not end with a separator, so the quota also covers longer names such as ${nameText(`${prefix}2`)}.\n`,
    );
  }
  if (row.maxBytes > 0 && row.usedBytes >= row.maxBytes + row.marginBytes) {
    io.stderr(
      'Warning: the keys already exceed this limit and its margin, so none of them can grow. Kubernetes then cannot delete pods. Set a higher --bytes unless you intend that.\n',
    );
  } else if (row.state === 'full') {
    io.stderr('Warning: the prefix has already reached this quota, so new keys are refused.\n');
  }
  return ExitCode.success;
}

export async function list(context: CommandContext): Promise<ExitCode> {
  const { args } = context;
  if (args.length > 1) throw badArgs('quota list command accepts at most one prefix');
  const session = await context.open();
  const response = await listQuotas(session, args[0] ?? '');
  const rows = quotaRows(response);
  const limit = (value: number, text: (value: number) => string): string =>
    value === 0 ? 'none' : text(value);
  session.printer.report({
    header: response.header,
    text: rows.map((row) => `${nameText(row.prefix)}, ${row.state}, ${useText(row)}\n`).join(''),
    rows: {
      header: ['prefix', 'state', 'size', 'max size', 'keys', 'max keys', 'max written per second'],
      rows: rows.map((row) => [
        nameText(row.prefix),
        row.state,
        bytesText(row.usedBytes),
        limit(row.maxBytes, bytesText),
        String(row.usedKeys),
        limit(row.maxKeys, String),
        limit(row.maxBytesPerSecond, bytesText),
      ]),
    },
    json: () =>
      object(
        header(response.header),
        always(
          'quotas',
          rows.map((row) =>
            object(
              ...Object.entries<string | number>({ ...row }).map(([name, value]) =>
                always(name, value),
              ),
              always('prefixBase64', toBytes(row.prefix)),
            ),
          ),
        ),
      ),
    bytes: () => quotasService.list.response.encode(response),
  });
  return ExitCode.success;
}

export async function remove(context: CommandContext): Promise<ExitCode> {
  const prefix = oneArgument(context.args, 'quota delete command needs one prefix');
  const session = await context.open();
  const response = await call(session, quotasService.delete, { prefix: toBytes(prefix) });
  const sentence = `Quota of ${nameText(prefix)} deleted`;
  session.printer.report(sentenceReport(quotasService.delete, response, sentence));
  return ExitCode.success;
}

function useText(row: QuotaRow): ByteString {
  const { usedBytes, maxBytes, usedKeys, maxKeys, maxBytesPerSecond } = row;
  return [
    bytesText(usedBytes) + (maxBytes > 0 ? ` of ${bytesText(maxBytes)}` : ''),
    maxKeys > 0 ? `${usedKeys} of ${counted(maxKeys, 'key')}` : counted(usedKeys, 'key'),
    ...(maxBytesPerSecond > 0 ? [`at most ${bytesText(maxBytesPerSecond)} per second`] : []),
  ].join(', ');
}

/** Reads a size such as `1000`, `1.5GB`, `2GiB` or, as Kubernetes writes it, `2Gi`. Returns undefined for anything else. */
export function parseSize(text: string): bigint | undefined {
  const [, number, unit = '', binary] = /^(\d+(?:\.\d+)?) ?(?:([kKMGT])(i)?)?B?$/.exec(text) ?? [];
  const power = unit === '' ? 0 : 1 + 'KMGT'.indexOf(unit.toUpperCase());
  const exact = Number(number) * (binary === undefined ? 1000 : 1024) ** power;
  // A fraction of a byte must not turn into 0, which removes the limit.
  const bytes = exact > 0 && exact < 1 ? NaN : Math.round(exact);
  return Number.isSafeInteger(bytes) ? BigInt(bytes) : undefined;
}

function sizeFlag(flags: FlagSet, name: string): bigint {
  if (!flags.isSet(name)) return UNCHANGED;
  const size = parseSize(flags.string(name));
  if (size === undefined)
    throw badArgs(`--${name} must be a size such as 1000000, 500MB or 2GiB, and at most 1000TB`);
  return size;
}

async function untilCounted(
  session: Session,
  prefix: ByteString,
  waitMs: number,
): Promise<QuotaRow> {
  for (const endMs = performance.now() + waitMs; ;) {
    // The quota is set, so a request that fails, as during an election, is only a reason to wait.
    const response = await listQuotas(session, prefix).catch(() => undefined);
    const row = response && quotaRows(response).find((each) => each.prefix === prefix);
    if (row !== undefined && row.state !== 'counting') return row;
    if (response !== undefined && row === undefined) {
      throw new ExitError(ExitCode.error, 'the quota was deleted again by another client');
    }
    if (performance.now() >= endMs) {
      throw new ExitError(
        ExitCode.error,
        'the quota is set, and takes effect when the leader has counted its keys. Run `kvctl quota list` to see its state',
      );
    }
    await sleep(POLL_MS);
  }
}

function listQuotas(session: Session, prefix: ByteString): Promise<QuotaListResponse> {
  const request = { prefix: toBytes(prefix), serializable: false, withHistory: false };
  return call(session, quotasService.list, request);
}

async function call<Request, Response>(
  { client, config }: Session,
  method: UnaryMethod<Request, Response>,
  request: Request,
): Promise<Response> {
  try {
    return await client.call(method, request, { timeoutMs: config.commandTimeoutMs });
  } catch (error) {
    if (error instanceof ExitError) throw error;
    throw new ExitError(ExitCode.error, explanationOf(error), { cause: error });
  }
}

function explanationOf(error: unknown): ByteString {
  if (!(error instanceof KvError)) return errorText(error);
  if (error.grpcCode === GRPC_UNIMPLEMENTED) {
    return 'this endpoint has no quotas: it is etcd or a gRPC proxy. Give --endpoints a member that runs this store';
  }
  return GRPC_REFUSALS.includes(error.grpcCode) ? fromText(error.details) : errorText(error);
}
