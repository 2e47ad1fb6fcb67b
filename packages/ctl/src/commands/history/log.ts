/** `log`: the revisions that changed a prefix, oldest first. It finds a mistake for a user who does not know a key. */
import { quote, toBytes, type ByteString } from '@kv/cli';
import { historyService } from '@kv/proto/history';
import { bytesMember, lineOf } from '../../changes/json-lines.js';
import { spanOfPrefix } from '../../changes/store.js';
import type { Command } from '../../context.js';
import { badArgs, ExitCode } from '../../exit.js';
import { oneArgument } from '../shared/calls.js';
import { openQuietly, readOnlyCluster, type Cluster } from './cluster.js';
import { keysText, reportingFailures, wantsJson } from './output.js';
import { newestRevisions, revisions, type Summary } from './replay.js';
import {
  isFailedPrecondition,
  isUnimplemented,
  pointOf,
  revisionOf,
  timeText,
} from './revision.js';

const MARKS = { created: '+', changed: '~', deleted: '-' } as const;

/** `time` is a time by which the cluster has recorded the revision. `seen` is when this command received it while following. */
interface Times {
  readonly time?: ByteString | undefined;
  readonly seen?: ByteString;
}

export const log: Command = reportingFailures(async (context) => {
  const { flags, io } = context;
  const prefix = oneArgument(context.args, 'log command needs one argument as prefix');
  const [from, to] = [pointOf(context, 'from'), pointOf(context, 'to')];
  const [limit, keysMax] = [Number(flags.int('limit')), Number(flags.int('keys'))];
  if (limit < 0) throw badArgs('--limit cannot be negative');
  if (keysMax < 1) throw badArgs('--keys must be at least 1');
  if (to && flags.bool('follow')) throw badArgs('--follow cannot be combined with --to');
  const session = await openQuietly(context);
  const lineFor = wantsJson(session) ? jsonOf : textOf;
  const cluster = await readOnlyCluster(session, io);
  const start = from && (await revisionOf(from, session, io));
  const end = to && (await revisionOf(to, session, io));
  if (start !== undefined && end !== undefined && start > end)
    throw badArgs(`--from is revision ${start}, which is after revision ${end} of --to`);
  // The revision of a time was written before that time, so the list begins after it.
  const first = (start ?? 1n) + (from && 'timeMs' in from ? 1n : 0n);
  const { revision: now } = await cluster.head(spanOfPrefix(prefix));
  const query = {
    span: spanOfPrefix(prefix),
    first,
    last: end !== undefined && end < now ? end : now,
    keysMax,
    onCompacted: (oldest: bigint): void => {
      io.stderr(`History before revision ${oldest} was compacted.\n`);
    },
  };
  const past = limit > 0 ? await newestRevisions(session, query, limit) : revisions(session, query);
  const times = new RecordedTimes(cluster);
  let isEmpty = true;
  for await (const summary of past) {
    isEmpty = false;
    io.stdout(lineFor(summary, { time: await times.of(summary) }));
  }
  if (flags.bool('follow')) {
    const coming = { ...query, first: first > now ? first : now + 1n, last: undefined };
    for await (const summary of revisions(session, coming)) {
      io.stdout(lineFor(summary, { seen: timeText(Date.now()) }));
    }
  }
  if (isEmpty) io.stderr(`Found no change of a key with the prefix ${quote(prefix)}.\n`);
  return ExitCode.success;
});

const totalOf = ({ counts }: Summary): number => counts.created + counts.changed + counts.deleted;

function textOf(summary: Summary, { time, seen }: Times): ByteString {
  const { revision, counts, firstKeys } = summary;
  const when = time !== undefined ? `, by ${time}` : seen !== undefined ? `, seen ${seen}` : '';
  const total = totalOf(summary);
  const keys = firstKeys.map(({ key, change }) => `${MARKS[change]} ${quote(key)}`).join(', ');
  const start = `revision ${revision}${when}: ${keysText(total)}`;
  if (total === firstKeys.length) return `${start}: ${keys}\n`;
  const kinds = Object.entries(counts).flatMap(([change, count]) =>
    count > 0 ? [`${count} ${change}`] : [],
  );
  return `${start} (${kinds.join(', ')}): ${keys}, and ${total - firstKeys.length} more\n`;
}

function jsonOf(summary: Summary, times: Times): ByteString {
  return lineOf({
    revision: String(summary.revision),
    ...times,
    count: totalOf(summary),
    ...summary.counts,
    keys: summary.firstKeys.map(({ key, change }) => ({ ...bytesMember('key', key), change })),
  });
}

/** Looks up the times of rising revisions. All revisions of one interval of `--revision-times` share a time, so they share a lookup. */
class RecordedTimes {
  readonly #cluster: Cluster;
  #time: ByteString | undefined;
  /** The last revision for which `#time` holds. */
  #until: bigint | number = 0n;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async of({ revision, firstKeys: [first] }: Summary): Promise<ByteString | undefined> {
    if (revision <= this.#until || first === undefined) return this.#time;
    const { client, settings } = this.#cluster;
    this.#time = undefined;
    try {
      const request = { key: toBytes(first.key), revision };
      const { header, changes } = await client.call(historyService.changes, request, settings);
      // A compaction has removed the change since it was replayed.
      if (changes[0]?.revision !== revision) return undefined;
      const { timeMs } = changes[0];
      if (timeMs === 0n) {
        // Times are recorded in the order of revisions, so the later ones have none either.
        this.#until = header?.revision ?? revision;
        return undefined;
      }
      this.#time = timeText(timeMs);
      this.#until = (await client.call(historyService.revisionAt, { timeMs }, settings)).revision;
    } catch (error) {
      if (isUnimplemented(error)) this.#until = Infinity;
      else if (!isFailedPrecondition(error)) throw error;
    }
    return this.#time;
  }
}
