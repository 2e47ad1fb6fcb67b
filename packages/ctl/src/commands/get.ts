/** `get`: one key, or the keys of a range, with every option of a range request. */
import type { ByteString, FlagSet } from '@kv/cli';
import {
  RangeRequest,
  RangeRequest_SortOrder,
  RangeRequest_SortTarget,
  RangeResponse,
  kvService,
} from '@kv/proto/kv';
import type { RawClient } from '@kv/client/raw';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import { orFail, limit } from './shared/calls.js';
import { isSerializable, rangeOfFlags } from './shared/range.js';

export async function get(context: CommandContext): Promise<ExitCode> {
  const { flags } = context;
  const request = getRequest(flags, context.args);
  const { client, config, printer } = await (flags.isSet('at')
    ? openAt(context, request)
    : context.open());
  const settings = { timeoutMs: config.commandTimeoutMs };
  const call = flags.bool('stream')
    ? collectStream(client, request, config.commandTimeoutMs)
    : client.call(kvService.range, request, settings);
  const answer = await orFail(call);
  if (flags.bool('count-only') && printer.format !== 'fields') {
    throw badArgs('--count-only is only for `--write-out=fields`');
  }
  const valueOnly = flags.bool('print-value-only');
  if (valueOnly && printer.format !== 'simple' && printer.format !== 'yaml') {
    throw badArgs('print-value-only is only for `--write-out=simple`');
  }
  printer.get(answer, valueOnly, flags.bool('keys-only'));
  return ExitCode.success;
}

/** Opens the connection, and sets the request's revision to the one that `--at` names. */
async function openAt(context: CommandContext, request: RangeRequest): Promise<Session> {
  if (context.flags.isSet('rev')) {
    throw badArgs('`--at` and `--rev` cannot be set at the same time, choose one');
  }
  const { pointOf, revisionOf } = await import('./history/revision.js');
  const point = pointOf(context, 'at');
  const { openQuietly } = await import('./history/cluster.js');
  const session = await openQuietly(context);
  if (point === undefined) return session;
  request.revision = await orFail(revisionOf(point, session, context.io));
  // A list could lack deleted keys after a compaction, but the surviving version of one key is exact.
  if (request.rangeEnd.length === 0 && request.key.length > 0) {
    const { readableRevisionOfKey } = await import('./history/compacted.js');
    request.revision = await orFail(readableRevisionOfKey(session, request, context.io));
  }
  return session;
}

/** Builds the request of `get`, also for a line of a transaction. Throws `ExitError`. */
export function getRequest(flags: FlagSet, args: readonly ByteString[]): RangeRequest {
  const [key, end] = args;
  if (key === undefined) {
    throw badArgs('get command needs one argument as key and an optional argument as range_end');
  }
  if (flags.bool('prefix') && flags.bool('from-key')) {
    throw badArgs('`--prefix` and `--from-key` cannot be set at the same time, choose one');
  }
  if (flags.bool('keys-only') && flags.bool('count-only')) {
    throw badArgs('`--keys-only` and `--count-only` cannot be set at the same time, choose one');
  }
  const serializable = isSerializable(flags.string('consistency'));
  const range = rangeOfFlags(flags, key, end);
  const revision = flags.int('rev');
  const { order, target } = sorting(flags);
  return RangeRequest.create({
    ...range,
    serializable,
    limit: flags.int('limit'),
    revision: revision > 0n ? revision : 0n,
    sortOrder: order,
    sortTarget: target,
    keysOnly: flags.bool('keys-only'),
    countOnly: flags.bool('count-only'),
    ...bounds(flags),
  });
}

const ORDERS: ReadonlyMap<string, RangeRequest_SortOrder> = new Map([
  ['', RangeRequest_SortOrder.NONE],
  ['ASCEND', RangeRequest_SortOrder.ASCEND],
  ['DESCEND', RangeRequest_SortOrder.DESCEND],
]);
const TARGETS: ReadonlyMap<string, RangeRequest_SortTarget> = new Map([
  ['', RangeRequest_SortTarget.KEY],
  ['CREATE', RangeRequest_SortTarget.CREATE],
  ['KEY', RangeRequest_SortTarget.KEY],
  ['MODIFY', RangeRequest_SortTarget.MOD],
  ['VALUE', RangeRequest_SortTarget.VALUE],
  ['VERSION', RangeRequest_SortTarget.VERSION],
]);

function sorting(flags: FlagSet): {
  readonly order: RangeRequest_SortOrder;
  readonly target: RangeRequest_SortTarget;
} {
  const orderName = flags.string('order');
  const targetName = flags.string('sort-by');
  const order = ORDERS.get(orderName.toUpperCase());
  if (order === undefined) throw new ExitError(ExitCode.badFeature, `bad sort order ${orderName}`);
  const target = TARGETS.get(targetName.toUpperCase());
  if (target === undefined) {
    throw new ExitError(ExitCode.badFeature, `bad sort target ${targetName}`);
  }
  // Keys are in ascending order anyway. etcd's client does not request that order, and RangeStream would refuse it.
  const isNatural =
    target === RangeRequest_SortTarget.KEY && order === RangeRequest_SortOrder.ASCEND;
  return { order: isNatural ? RangeRequest_SortOrder.NONE : order, target };
}

type Bounds = Pick<
  RangeRequest,
  'minCreateRevision' | 'maxCreateRevision' | 'minModRevision' | 'maxModRevision'
>;

function bounds(flags: FlagSet): Bounds {
  const positive = (name: string): bigint => {
    const value = flags.int(name);
    return value > 0n ? value : 0n;
  };
  const check = (kind: 'Create' | 'Mod', flag: string): void => {
    const min = flags.int(`min-${flag}`);
    const max = flags.int(`max-${flag}`);
    if (max > 0n && min > max) {
      throw new ExitError(
        ExitCode.badFeature,
        `getMin${kind}Rev(=${min}) > getMax${kind}Rev(=${max})`,
      );
    }
  };
  check('Create', 'create-rev');
  check('Mod', 'mod-rev');
  return {
    minCreateRevision: positive('min-create-rev'),
    maxCreateRevision: positive('max-create-rev'),
    minModRevision: positive('min-mod-rev'),
    maxModRevision: positive('max-mod-rev'),
  };
}

/** Puts the parts of a streamed range together (etcd client/v3/kv.go GetStreamToGetResponse). */
async function collectStream(
  client: RawClient,
  request: RangeRequest,
  timeoutMs: number,
): Promise<RangeResponse> {
  const timeout = limit(timeoutMs);
  const whole = RangeResponse.create({});
  try {
    const stream = await client.stream(kvService.rangeStream, { signal: timeout.signal });
    stream.send(request);
    stream.finish();
    for await (const { rangeResponse: part } of stream) {
      if (part === undefined) continue;
      whole.header = part.header ?? whole.header;
      for (const kv of part.kvs) whole.kvs.push(kv);
      whole.more ||= part.more;
      if (part.count > 0n) whole.count = part.count;
    }
  } finally {
    timeout.clear();
  }
  return whole;
}
