/** `history`: the versions of one key, newest first. */
import { toBytes, type ByteString } from '@kv/cli';
import { historyService } from '@kv/proto/history';
import { contentMembers, lineOf } from '../../changes/json-lines.js';
import type { Pair } from '../../changes/store.js';
import type { Command } from '../../context.js';
import { badArgs, ExitCode, ExitError } from '../../exit.js';
import { shellBytes } from '../../print/words.js';
import { oneArgument } from '../shared/calls.js';
import { hasCode, openQuietly, readOnlyCluster, type Cluster } from './cluster.js';
import { contentText, reportingFailures, wantsJson } from './output.js';
import { isUnimplemented, timeText } from './revision.js';

interface Version {
  readonly revision: bigint;
  /** Undefined for a deletion. */
  readonly pair: Pair | undefined;
  /** 0 if no time is recorded. */
  readonly timeMs: bigint;
}

export const history: Command = reportingFailures(async (context) => {
  const { flags, io } = context;
  const key = oneArgument(context.args, 'history command needs one argument as key');
  let wanted = flags.int('limit');
  if (wanted < 0n) throw badArgs('--limit cannot be negative');
  const session = await openQuietly(context);
  const isYaml = session.printer.format === 'yaml';
  const print = !isYaml && wantsJson(session) ? jsonOf : textOf;
  const note = (text: ByteString): void => {
    io.stderr(`${text}\n`);
  };
  const all = versions(await readOnlyCluster(session, io), key, note);
  const yaml = isYaml ? await import('./history-yaml.js') : undefined;
  for await (const each of yaml?.historyYaml(key, all, flags.bool('show-secrets')) ?? all) {
    io.stdout(typeof each === 'string' ? each : print(each));
    if (--wanted === 0n) break;
  }
  return ExitCode.success;
});

function textOf({ revision, pair, timeMs }: Version): ByteString {
  const time = timeMs === 0n ? '' : `, by ${timeText(timeMs)}`;
  const change = pair === undefined ? 'deleted' : `version ${pair.version} ${contentText(pair)}`;
  return `revision ${revision}${time}: ${change}\n`;
}

function jsonOf({ revision, pair, timeMs }: Version): ByteString {
  return lineOf({
    revision: String(revision),
    time: timeMs === 0n ? undefined : timeText(timeMs),
    ...(pair ? { version: String(pair.version), ...contentMembers(pair) } : { deleted: true }),
  });
}

async function* versions(
  cluster: Cluster,
  key: ByteString,
  note: (text: ByteString) => void,
): AsyncGenerator<Version, undefined> {
  let { revision: at } = await cluster.head(key);
  for (let isFirst = true; ; isFirst = false) {
    const page = await cluster.client
      .call(historyService.changes, { key: toBytes(key), revision: at }, cluster.settings)
      .catch((error: unknown) => {
        if (!isUnimplemented(error)) throw error;
      });
    if (page === undefined) return yield* versionsByRange(cluster, key, at, note);
    const { changes, compactRevision } = page;
    if (changes.length === 0) {
      if (compactRevision > 0n) note(`History before revision ${compactRevision} was compacted.`);
      else if (isFirst) note('The key has never existed.');
      return;
    }
    for (const { revision, deleted, timeMs } of changes) {
      // The version that survived a compaction can be read only at the compact revision or later.
      const readable = revision < compactRevision ? compactRevision : revision;
      const pair = deleted ? undefined : await cluster.get(key, readable);
      // While a compaction is still running, the index lists versions that can no longer be read.
      if (deleted ? revision >= compactRevision : pair?.modRevision === revision) {
        yield { revision, timeMs, pair };
      }
      at = revision - 1n;
    }
  }
}

/** For etcd and older releases. Range leads from each version to the one before it, but not across a deletion. */
async function* versionsByRange(
  cluster: Cluster,
  key: ByteString,
  newest: bigint,
  note: (text: ByteString) => void,
): AsyncGenerator<Version, undefined> {
  // Revision 1 is the empty store.
  for (let at = newest; at > 1n;) {
    let pair: Pair | undefined;
    try {
      pair = await cluster.get(key, at);
    } catch (error) {
      if (!hasCode(error, 'compacted')) throw error;
      note('Older history was compacted.');
      return;
    }
    if (pair === undefined) {
      const message = `the list may be incomplete: the key did not exist at revision ${at}, and this server cannot tell whether it existed earlier. \`kvctl log ${shellBytes(key)}\` lists any earlier changes`;
      throw new ExitError(ExitCode.error, message);
    }
    yield { revision: pair.modRevision, pair, timeMs: 0n };
    at = pair.modRevision - 1n;
  }
}
