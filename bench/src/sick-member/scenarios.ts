/** The faults and planned changes of the suite `sick-member`. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Cluster, Member } from '@kv/harness';

export interface Scene {
  readonly cluster: Cluster;
  readonly leader: Member;
  readonly follower: Member;
}

export interface Scenario {
  /** Begins the fault, which the round heals later, or makes the whole planned change. */
  readonly play: (scene: Scene) => Promise<void> | void;
  /** The least duration, as a share of the usual one. */
  readonly share?: number;
}

const SLOW_SYNC_MS = 300;
const MOVES = 12;
const MOVE_PAUSE_MS = 600;
const RESTART_PAUSE_MS = 2000;

export const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'no-fault': { play: () => undefined },
  'leader-stall': {
    play({ leader }) {
      leader.disk.stall();
    },
  },
  'leader-cut-off': {
    play({ cluster, leader }) {
      cluster.network.isolate(leader);
    },
  },
  'follower-stall': {
    play({ follower }) {
      follower.disk.stall();
    },
  },
  'follower-cut-off': {
    play({ cluster, follower }) {
      cluster.network.isolate(follower);
    },
  },
  'link-cut': {
    play({ cluster, leader, follower }) {
      cluster.network.cut(leader, follower);
      cluster.network.cut(follower, leader);
    },
  },
  'one-way-cut': {
    play({ cluster, leader, follower }) {
      cluster.network.cut(follower, leader);
    },
  },
  'leader-slow': {
    play({ leader }) {
      leader.disk.delay(SLOW_SYNC_MS);
    },
  },
  'follower-slow': {
    play({ follower }) {
      follower.disk.delay(SLOW_SYNC_MS);
    },
  },
  'leader-frozen': {
    play({ leader }) {
      leader.pause();
    },
  },
  'all-disks': {
    share: 2 / 3,
    play({ cluster }) {
      for (const { disk } of cluster.members) disk.stall();
    },
  },
  'move-leader': {
    share: 0,
    async play({ cluster, leader }) {
      const { members } = cluster;
      for (let n = 1; n <= MOVES; n++) {
        await cluster.lead(cluster.member((members.indexOf(leader) + n) % members.length));
        await delay(MOVE_PAUSE_MS);
      }
    },
  },
  'rolling-restart': {
    share: 0,
    async play({ cluster, leader }) {
      for (const member of [...cluster.members.filter((each) => each !== leader), leader]) {
        await member.stop();
        await member.start();
        await delay(RESTART_PAUSE_MS);
      }
    },
  },
};
