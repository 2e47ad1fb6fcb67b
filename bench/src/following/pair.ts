/** A source of one member and its follower, as processes, and what every part of the measurement needs of them. */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { kvService, RangeRequest } from '@kv/proto';
import { followService, type FollowStatusResponse } from '@kv/proto/follow';
import { MemberProcess } from '../member-process.js';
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
  readonly source?: { readonly executable: string; readonly flags: readonly string[] };
  readonly followerDir?: string;
}

export class Pair {
  readonly source: MemberProcess;
  readonly follower: MemberProcess;
  readonly sourceUrl: string;
  readonly followerUrl: string;

  constructor(plan: Plan, { source, followerDir }: PairOptions = {}) {
    const url = (n: number): string => `http://127.0.0.1:${plan.firstPort + n}`;
    this.sourceUrl = url(0);
    this.followerUrl = url(2);
    this.source = new MemberProcess({
      name: 'source',
      executable: plan.etcd,
      dataDir: join(plan.directory, 'source'),
      clientUrl: url(0),
      peerUrl: url(1),
      initialCluster: `source=${url(1)}`,
      ...source,
    });
    this.follower = new MemberProcess({
      name: 'follower',
      executable: plan.ours,
      dataDir: followerDir ?? join(plan.directory, 'follower'),
      clientUrl: url(2),
      peerUrl: url(3),
      initialCluster: '',
      // Neither the size nor the age of the history makes the follower compact.
      flags: [
        `--follow=${url(0)}`,
        '--quota-backend-bytes=-1',
        '--follow-history=0',
        ...plan.followerFlags,
      ],
    });
  }

  status(): Promise<FollowStatusResponse> {
    return withClient(this.followerUrl, (client) => client.unary(followService.status, {}));
  }

  /** Waits until the follower has the revision that the source has now, and returns that revision. */
  async caughtUp(): Promise<number> {
    const read = RangeRequest.create({ key: Uint8Array.of(0) });
    const { header } = await withClient(this.sourceUrl, (client) =>
      client.unary(kvService.range, read),
    );
    const revision = header?.revision ?? 0n;
    await withClient(this.followerUrl, (client) =>
      until('the follower has not caught up', async () => {
        const found = await client.unary(followService.status, {});
        return found.state === 'following' && (found.header?.revision ?? 0n) >= revision;
      }),
    );
    return Number(revision);
  }

  /** Throws unless the follower has the source's hash, and still has its first store. */
  async assertEqual(): Promise<void> {
    const { difference } = await withClient(this.followerUrl, (client) =>
      client.unary(followService.compare, {}),
    );
    const { differences, keptFiles, problem } = await this.status();
    if (difference !== undefined || differences.length + keptFiles.length > 0) {
      throw new Error(`the follower differs or needed a new store: ${difference?.text ?? problem}`);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.follower.stop('SIGKILL'), this.source.stop('SIGKILL')]);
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
