/** Decides where `undo` reads the past: in the cluster that it writes to, or with `--follower` in a follower of that cluster. */
import { quote } from '@kv/cli';
import type { FollowStatusResponse } from '@kv/proto/follow';
import type { Bytes, Pair, Span, Store } from '../../changes/store.js';
import type { Session } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { badArgs } from '../../exit.js';
import { askStatus, revisionIn, shown, staleWarning } from '../../follower/ask.js';
import { refuseBeforeGap } from '../../follower/gap.js';
import { Cluster, hasCode, openQuietly } from './cluster.js';
import { failure } from './plan-command.js';

const COPY_HINT =
  'Hint: To take keys from the follower anyway, run `kvctl export` at the follower and `kvctl import` at the cluster. For a namespace, run `kvctl snapshot save` at the follower, and give that file to --backup.';

export interface Past {
  /** Reads at any revision, and writes to the cluster of `--endpoints`. */
  readonly cluster: Cluster;
  /** The server that turns times into revisions. */
  readonly times: Session;
}

/** `span` holds keys that the command will read, so that a refusal names the permission for them. */
export async function openPast(context: CommandContext, span: Span): Promise<Past> {
  const { flags, io } = context;
  const endpoint = flags.string('follower');
  if (flags.isSet('follower') && endpoint === '') throw badArgs('--follower cannot be empty');
  const session = await openQuietly(context);
  if (endpoint === '') return { cluster: new Cluster(session), times: session };
  const times = { ...session, client: await session.connect([endpoint]) };
  const follower = await askStatus(times);
  if (follower === undefined || follower.state === 'promoted') {
    throw failure(`${quote(endpoint)} is not a follower. Nothing was written`);
  }
  // The follower is asked first, so a cluster with the same history cannot be behind it.
  const { clusterId, revision } = await new Cluster(session).head(span);
  if (clusterId !== follower.sourceClusterId) {
    throw failure(
      `the follower copies the cluster ${follower.sourceClusterId.toString(16)} at ${shown(follower.endpoints.join())}, but --endpoints lead to the cluster ${clusterId.toString(16)}. Nothing was written`,
    );
  }
  const copied = revisionIn(follower);
  if (follower.state === 'stopped' || revision < copied) {
    throw failure(
      `the cluster may have been restored or damaged since the follower copied it, so a revision need not mean the same in both. Nothing was written\n${COPY_HINT}`,
    );
  }
  if (follower.state !== 'following') io.stderr(staleWarning(follower));
  const last = copied < revision ? copied : revision - 1n;
  return { cluster: new FollowedCluster(session, new Cluster(times, true), follower, last), times };
}

/**
 * A cluster whose history is extended by a follower, which has the same revisions. The present state, the leases and all writes are the
 * cluster's, so the guards of a plan never depend on how far the follower lags.
 */
class FollowedCluster extends Cluster {
  readonly #follower: Cluster;
  readonly #status: FollowStatusResponse;
  readonly #last: bigint;

  /** The follower is asked for the revisions up to `last`. */
  constructor(session: Session, follower: Cluster, status: FollowStatusResponse, last: bigint) {
    super(session);
    this.#follower = follower;
    this.#status = status;
    this.#last = last;
  }

  override get(key: Bytes, revision: bigint): Promise<Pair | undefined> {
    return this.#read(
      revision,
      () => this.#follower.get(key, revision),
      () => super.get(key, revision),
    );
  }

  override page(...args: Parameters<Store['page']>): ReturnType<Store['page']> {
    return this.#read(
      args[1],
      () => this.#follower.page(...args),
      () => super.page(...args),
    );
  }

  override async oldestRevision(key: Bytes, from: bigint): Promise<bigint> {
    const own = await super.oldestRevision(key, from);
    if (own === from || from > this.#last) return own;
    const copied = await this.#follower.oldestRevision(key, from);
    if (copied !== from) refuseBeforeGap(this.#status, from);
    return copied < own && copied <= this.#last ? copied : own;
  }

  async #read<T>(revision: bigint, copied: () => Promise<T>, own: () => Promise<T>): Promise<T> {
    if (revision === 0n || revision > this.#last) return own();
    try {
      return await copied();
    } catch (error) {
      // A follower with a short retention may keep less than its source.
      if (!hasCode(error, 'compacted')) throw error;
      return own();
    }
  }
}
