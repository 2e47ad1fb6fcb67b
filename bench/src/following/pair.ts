/** A source of one member and its follower, as processes, and what every part of the measurement needs of them. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Member } from '@kv/harness';
import { kvService, RangeRequest } from '@kv/proto';
import { followService, type FollowStatusResponse } from '@kv/proto/follow';
import { measuredOptions, type Daemon } from '../measured-member.js';
import { RpcClient } from '../rpc-client.js';

export interface Plan {
  readonly etcd: string;
  readonly ours: string;
  readonly followerFlags: readonly string[];
  /** An empty folder, which is deleted after the part. */
  readonly directory: string;
  /** The folder that the part `fill` writes and the part `restart` reads. */
  readonly filled: string;
  readonly firstPort: number;
  readonly pods: number;
  readonly perSecond: number;
  readonly seconds: number;
  readonly rounds: number;
  /** The number of writes at saturation. */
  readonly writes: number;
  /** The number of revisions that the follower is filled with. */
  readonly revisions: number;
  readonly say: (line: string) => void;
}

export type Figure = readonly [name: string, value: number];

export const MIB: number = 1024 * 1024;
const PATIENCE_MS = 600_000;

export interface PairOptions {
  /** The default is etcd. */
  readonly source?: Daemon;
  readonly followerDir?: string;
}

export class Pair {
  readonly source: Member;
  readonly follower: Member;

  private constructor(source: Member, follower: Member) {
    this.source = source;
    this.follower = follower;
  }

  /** Prepares both without starting them. */
  static async create(plan: Plan, options: PairOptions = {}): Promise<Pair> {
    const url = (n: number): string => `http://127.0.0.1:${plan.firstPort + n}`;
    const source = await Member.create({
      ...measuredOptions(options.source ?? { executable: plan.etcd }),
      name: 'source',
      dataDir: join(plan.directory, 'source'),
      clientUrl: url(0),
      peerUrl: url(1),
    });
    // Neither the size nor the age of the history makes the follower compact.
    const flags = ['--quota-backend-bytes=-1', '--follow-history=0', ...plan.followerFlags];
    const follower = await Member.create({
      ...measuredOptions({ executable: plan.ours, flags }),
      name: 'follower',
      dataDir: options.followerDir ?? join(plan.directory, 'follower'),
      clientUrl: url(2),
      peerUrl: url(3),
      clusterArgs: [`--follow=${source.clientUrl}`],
    });
    return new Pair(source, follower);
  }

  status(): Promise<FollowStatusResponse> {
    return withClient(this.follower.clientUrl, (client) => client.unary(followService.status, {}));
  }

  /** Waits until the follower has the revision that the source has now, and returns that revision. */
  async caughtUp(): Promise<number> {
    const read = RangeRequest.create({ key: Uint8Array.of(0) });
    const { header } = await withClient(this.source.clientUrl, (client) =>
      client.unary(kvService.range, read),
    );
    const revision = header?.revision ?? 0n;
    await withClient(this.follower.clientUrl, (client) =>
      until('the follower has not caught up', async () => {
        const found = await client.unary(followService.status, {});
        return found.state === 'following' && (found.header?.revision ?? 0n) >= revision;
      }),
    );
    return Number(revision);
  }

  /** Throws unless the follower has the source's hash, and still has its first store. */
  async assertEqual(): Promise<void> {
    const { difference } = await withClient(this.follower.clientUrl, (client) =>
      client.unary(followService.compare, {}),
    );
    const { differences, keptFiles, problem } = await this.status();
    if (difference !== undefined || differences.length + keptFiles.length > 0) {
      throw new Error(`the follower differs or needed a new store: ${difference?.text ?? problem}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.follower.close(), this.source.close()]);
  }
}

export async function withClient<T>(
  url: string,
  use: (client: RpcClient) => Promise<T>,
): Promise<T> {
  const client = new RpcClient(url);
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

export async function until(problem: string, holds: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > endMs) throw new Error(`${problem} within ${PATIENCE_MS / 1000} s`);
    await delay(10);
  }
}
