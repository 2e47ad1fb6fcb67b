/** `ls`: the keys and folders below a prefix, at one revision. */
import { fromText, quote, type ByteString } from '@kv/cli';
import { listTree, type KeySource, type TreeEntry } from '@kv/base/key-tree';
import { spanOfPrefix, within, type Span } from '@kv/wire/spans';
import { bytesMember, lineOf } from '../changes/json-lines.js';
import type { Session } from '../connect/session.js';
import { readTls } from '../connect/tls-files.js';
import type { Command } from '../context.js';
import { badArgs, ExitCode } from '../exit.js';
import { grantsOfUser } from '../grants.js';
import type { Io } from '../io.js';
import { hasCode, openQuietly, readOnlyCluster, type Cluster } from './history/cluster.js';
import { reportingFailures, wantsJson } from './history/output.js';
import { pointOf, revisionOf } from './history/revision.js';

export const ls: Command = reportingFailures(async (context) => {
  const { args, flags, io } = context;
  if (args.length > 1) throw badArgs('ls command accepts at most one argument as prefix');
  const [prefix = ''] = args;
  const depth = Number(flags.int('depth')) || Infinity;
  if (depth < 0) throw badArgs('--depth must be a number of levels, or 0 for all');
  const at = pointOf(context, 'at');
  const session = await openQuietly(context);
  const isJson = wantsJson(session);
  const cluster = await readOnlyCluster(session, io);
  const { readable, revision: current } = await viewOf(spanOfPrefix(prefix), cluster, session, io);
  const revision = at ? await revisionOf(at, session, io) : current;
  const source: KeySource = {
    readable,
    async keys(span, limit) {
      const { pairs, more } = await cluster.page(span, revision, limit, true);
      return { keys: pairs.map(({ key }) => key), more };
    },
  };
  for await (const entry of listTree(source, prefix, { depth }))
    io.stdout(isJson ? jsonOf(entry, revision) : textOf(entry));
  return ExitCode.success;
});

/** Returns the parts of the span that the user may read, and the current revision. The user's roles are read only after a refusal. */
async function viewOf(
  span: Span,
  cluster: Cluster,
  { client, config }: Session,
  io: Io,
): Promise<{ readonly readable: readonly Span[]; readonly revision: bigint }> {
  try {
    return { readable: [span], revision: (await cluster.head(span)).revision };
  } catch (error) {
    if (!hasCode(error, 'permissionDenied')) throw error;
    const { userOf } = await import('./shared/own-user.js');
    const user = userOf(config, await readTls(config.tls));
    if (user === undefined) throw error;
    const readable = within((await grantsOfUser(client, user, cluster.settings)).readable, span);
    if (readable[0] === undefined) throw error;
    io.stderr(`Listing only the keys that user ${quote(fromText(user))} may read.\n`);
    return { readable, revision: (await cluster.head(readable[0])).revision };
  }
}

/** A path is quoted if a terminal would act on it, or if a space at its edge would be overlooked or taken for indentation. */
function textOf({ path, depth }: TreeEntry): ByteString {
  const quoted = quote(path);
  const isPlain = quoted === `"${path}"` && !/^ | $/.test(path);
  return `${'  '.repeat(depth - 1)}${isPlain ? path : quoted}\n`;
}

const jsonOf = ({ type, path, depth }: TreeEntry, revision: bigint): ByteString =>
  lineOf({ type, ...bytesMember('key', path), depth, revision: String(revision) });
