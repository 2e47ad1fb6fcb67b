/** `top`: shows the traffic of members by prefix and by client, and the space of each prefix, once or until it is interrupted. */
import { setTimeout as sleep } from 'node:timers/promises';
import { quote, toBytes, type ByteString, type FlagSet } from '@kv/cli';
import type { KeyGrouping } from '@kv/proto/top';
import { errorText } from '../../connect/error-text.js';
import type { CommandContext } from '../../context.js';
import { badArgs, ExitCode, ExitError } from '../../exit.js';
import type { Io } from '../../io.js';
import { fullestFirst } from '../../top/quotas.js';
import { isOrder, spaceView, trafficView, type Order } from '../../top/rates.js';
import { endpointsOf } from '../endpoint.js';
import { wantsJson } from '../history/output.js';
import { isUnimplemented } from '../history/revision.js';
import { explicitTimeoutMs } from '../shared/calls.js';
import { frameJson, frameLines, limitThatFits, nameText, type Frame } from './frame.js';
import { Sampler, type Result, type Sample } from './sampler.js';

const TEXT_ROWS = 20;
/** Measuring space can take much longer than the default of `--command-timeout`. */
const SPACE_TIMEOUT_MS_MAX = 600_000;

const UNSUPPORTED =
  'this server does not count traffic by prefix. top needs a member of this release, not etcd, an older release or the gRPC proxy';

interface Options {
  readonly grouping: KeyGrouping;
  readonly intervalMs: number;
  readonly order: Order;
  /** Undefined for the default. */
  readonly limit: number | undefined;
}

export async function top(context: CommandContext): Promise<ExitCode> {
  const { flags, io } = context;
  const options = optionsOf(flags, context.args);
  // Failed calls are shown in the view, so the client does not log them.
  const configuration = await context.configure({ logsFailedAttempts: false });
  const { config } = configuration;
  const client = await configuration.connect(config.endpoints);
  const isJson = wantsJson({ ...configuration, client });
  const draws = !isJson && !flags.bool('once') && io.screen !== undefined;
  const isLive = draws || flags.bool('follow');
  const stop = new AbortController();
  const sampler = new Sampler({
    client,
    endpoints: flags.bool('cluster') ? await endpointsOf(context, configuration) : config.endpoints,
    grouping: options.grouping,
    intervalMs: options.intervalMs,
    timeoutMs: config.commandTimeoutMs,
    spaceTimeoutMs: flags.bool('no-space')
      ? undefined
      : Math.min(explicitTimeoutMs(flags, config), SPACE_TIMEOUT_MS_MAX),
    signal: stop.signal,
  });
  const print = (frame: Frame): void => {
    if (isJson) io.stdout(`${frameJson(frame, options.limit ?? Infinity)}\n`);
    else if (draws) draw(io, frame, options.limit);
    else {
      const lines = frameLines(frame, options.limit ?? TEXT_ROWS);
      io.stdout(`${lines.join('\n')}\n${isLive ? '\n' : ''}`);
    }
  };
  try {
    if (!isLive) return once(await sampler.next(true), options, print);
    // A write to a full pipe blocks, and a listener could not run meanwhile. Without one, the signal ends the process at once.
    if (draws)
      io.onStop(['SIGINT', 'SIGTERM'], () => {
        stop.abort();
      });
    await follow(sampler, options, print, stop.signal);
    return ExitCode.success;
  } finally {
    stop.abort();
  }
}

function once(sample: Sample, options: Options, print: (frame: Frame) => void): ExitCode {
  failIfAllFailed(sample);
  const frame = frameOf(sample, options);
  print(frame);
  if (frame.problems.length === 0) return ExitCode.success;
  throw new ExitError(ExitCode.error, `the view is incomplete: ${frame.problems.join('; ')}`);
}

/** Once a member has responded, failures are only shown, so that the view outlasts a restart of the cluster. */
async function follow(
  sampler: Sampler,
  options: Options,
  print: (frame: Frame) => void,
  signal: AbortSignal,
): Promise<void> {
  for (let hasWorked = false; ;) {
    const dueMs = performance.now() + options.intervalMs;
    const sample = await sampler.next(false);
    if (signal.aborted) return;
    if (!hasWorked) failIfAllFailed(sample);
    const frame = frameOf(sample, options);
    hasWorked ||= frame.members > 0;
    print(frame);
    // Calls that fail at once must not be repeated at once. Only an interruption rejects the pause.
    const pauseMs = dueMs - performance.now();
    if (pauseMs > 0) await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
  }
}

function failIfAllFailed({ members }: Sample): void {
  const [first] = members;
  if (first === undefined || members.some(({ error }) => error === undefined)) return;
  const reasons = new Set(members.map(reasonOf));
  const message = reasons.size === 1 ? reasonOf(first) : members.map(problemOf).join('; ');
  throw new ExitError(ExitCode.error, message, { cause: first.error });
}

function reasonOf({ error }: Result<unknown>): ByteString {
  if (error === undefined) return 'no response yet';
  return isUnimplemented(error) ? UNSUPPORTED : quote(errorText(error)).slice(1, -1);
}

const problemOf = (member: Sample['members'][number]): ByteString =>
  `${nameText(member.endpoint)}: ${reasonOf(member)}`;

function frameOf({ members, space, quotas }: Sample, { intervalMs, order }: Options): Frame {
  const responses = members.flatMap(({ response }) => response ?? []);
  if (new Set(responses.map(({ header }) => header?.clusterId)).size > 1) {
    throw new ExitError(ExitCode.error, 'the endpoints belong to different clusters');
  }
  const isMeasuring = space !== undefined && space.error === undefined && responses.length > 0;
  const pending = isMeasuring ? 'measuring' : undefined;
  return {
    time: new Date(),
    intervalMs,
    members: new Set(responses.map(({ header }) => header?.memberId)).size,
    traffic: trafficView(responses, order),
    space: space?.response ? { ...spaceView(space.response), ageMs: space.ageMs } : pending,
    quotas: quotas.response === undefined ? [] : fullestFirst(quotas.response),
    problems: [
      ...members.filter(({ response }) => response === undefined).map(problemOf),
      ...(space?.error === undefined ? [] : [`space: ${reasonOf(space)}`]),
      // A release that has `top` but no quotas has nothing to show.
      ...(quotas.error === undefined || isUnimplemented(quotas.error)
        ? []
        : [`quotas: ${reasonOf(quotas)}`]),
    ],
  };
}

/**
 * Draws the frame over the previous one. Line wrapping is off only during this one write, so the terminal cuts long names, and
 * nothing has to be restored however the process ends.
 */
function draw(io: Io, frame: Frame, limit: number | undefined): void {
  const height = io.screen?.rows ?? TEXT_ROWS;
  const lines = frameLines(frame, limit ?? limitThatFits(frame, height)).slice(0, height - 1);
  io.stdout(`\x1b[?7l\x1b[H${lines.map((line) => `\x1b[2K${line}\n`).join('')}\x1b[J\x1b[?7h`);
}

function optionsOf(flags: FlagSet, args: readonly ByteString[]): Options {
  const [prefix = ''] = args;
  const depth = flags.int('depth');
  const limit = flags.int('limit');
  const separator = flags.string('separator');
  const order = flags.string('sort');
  const intervalMs = Number(flags.duration('interval') / 1_000_000n);
  if (args.length > 1) throw badArgs('top command accepts at most one prefix');
  if (prefix.length > 256) throw badArgs('the prefix must not be longer than 256 bytes');
  if (flags.bool('once') && flags.bool('follow')) {
    throw badArgs('--once and --follow cannot be used together');
  }
  if (intervalMs < 100 || intervalMs > 60_000) {
    throw badArgs('--interval must be between 100ms and 1m');
  }
  if (depth < 1n) throw badArgs('--depth must be at least 1');
  if (limit < 0n) throw badArgs('--limit must not be negative');
  if (separator.length !== 1) throw badArgs('--separator must be one byte');
  if (!isOrder(order)) {
    throw badArgs('--sort must be operations, reads, writes, bytes or watchers');
  }
  const byKey = flags.bool('keys');
  return {
    grouping: { prefix: toBytes(prefix), depth, separator: toBytes(separator), byKey },
    intervalMs,
    order,
    limit: limit === 0n ? undefined : Number(limit),
  };
}
