/** Checks the options of a test cluster, and derives the configuration of each member. */
import { types } from 'node:util';
import type { Logger, MemberConfig, PasswordHasher } from '@kv/server';
import { defaultMemberConfig } from '@kv/server/internal';
import { TestClusterError } from './errors.js';

/** The name of a member. A cluster of three has the members `m1`, `m2` and `m3`. */
export type MemberName = 'm1' | 'm2' | 'm3' | 'm4' | 'm5';
/** The number of members of a test cluster. */
export type MemberCount = 1 | 2 | 3 | 4 | 5;

const NAMES: readonly MemberName[] = ['m1', 'm2', 'm3', 'm4', 'm5'];

/** Options of `createTestCluster`. */
export interface TestClusterOptions {
  /** The number of members, from 1 to 5. Default 1. */
  readonly members?: MemberCount;
  /**
   * An integer that seeds all randomness in the members, and the jitter of the clients that `client` opens. The same seed and the same
   * steps give the same elections, IDs and delays. Default 1.
   */
  readonly seed?: number;
  /**
   * When virtual time advances.
   * - `onDemand` (default): time also advances by itself, as far as needed, while a client's call waits for a timer,
   *   such as an election, a retry or its own time limit.
   * - `manual`: a client's call never advances time. Use `advance`, `waitFor` or `leader`.
   */
  readonly time?: 'onDemand' | 'manual';
  /**
   * The date at which the wall clock of the members and clients starts. Default 2026-01-01T00:00:00Z. Pass `new Date()`
   * if the code under test computes times, such as a job's `runAt`, from the real date.
   */
  readonly startDate?: Date;
  /** Settings for every member, named after etcd's flags. Paths refer to the member's in-memory disk. */
  readonly config?: Partial<MemberConfig>;
  /** Returns the logger for a member. By default the members log nothing. */
  readonly logger?: (member: MemberName) => Logger;
}

export interface MemberPlan {
  readonly name: MemberName;
  /** The endpoint, such as `m1:2379`. */
  readonly endpoint: string;
  readonly config: MemberConfig;
  readonly seed: number;
  readonly logger: Logger | undefined;
  readonly passwords?: PasswordHasher;
}

export interface ClusterPlan {
  readonly members: readonly MemberPlan[];
  readonly clientsSeed: number;
  readonly time: 'onDemand' | 'manual';
  readonly wallStartMs: number | undefined;
}

/** Throws `TestClusterError` of code `invalidOption`. */
export function planOf(options: TestClusterOptions): ClusterPlan {
  const { members = 1, seed = 1, time = 'onDemand', startDate } = options;
  if (!Number.isSafeInteger(members) || members < 1 || members > NAMES.length) {
    throw invalid('members', members, `give a whole number from 1 to ${NAMES.length}`);
  }
  if (!Number.isSafeInteger(seed)) throw invalid('seed', seed, 'give a whole number');
  if (!['onDemand', 'manual'].includes(time)) {
    throw invalid('time', time, `give 'onDemand' or 'manual'`);
  }
  // Not `instanceof`: test environments such as jest have a Date of their own.
  if (startDate !== undefined && !(types.isDate(startDate) && startDate.getTime() >= 0)) {
    throw invalid('startDate', startDate, 'give a valid Date, from 1970 on');
  }
  const chosen = NAMES.slice(0, members);
  const initialCluster = chosen.map((name) => ({ name, peerUrls: [peerUrl(name)] }));
  return {
    clientsSeed: ~seed,
    time,
    wallStartMs: startDate?.getTime(),
    members: chosen.map((name, n) => ({
      name,
      endpoint: `${name}:2379`,
      seed: seed * NAMES.length + n,
      logger: options.logger?.(name),
      config: {
        ...defaultMemberConfig,
        heartbeatIntervalMs: HEARTBEAT_MS,
        // Watch delivery must not be throttled by a timer: virtual time stands still here, so the watchers would wait
        // forever.
        watchRestMsMax: 0,
        name,
        dataDir: '/data',
        initialCluster,
        initialAdvertisePeerUrls: [peerUrl(name)],
        advertiseClientUrls: [`http://${name}:2379`],
        ...options.config,
      },
    })),
  };
}

/**
 * This is twice the daemon's interval, so advancing the clock takes half as many steps. The election timeout is the
 * same.
 */
const HEARTBEAT_MS = 200;

const peerUrl = (name: MemberName): string => `http://${name}:2380`;

function invalid(option: string, value: unknown, remedy: string): TestClusterError {
  return new TestClusterError('invalidOption', `option ${option} is ${String(value)}`, { remedy });
}
