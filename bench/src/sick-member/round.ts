/** One scenario on a new cluster, so that nothing that a member remembers of an earlier fault affects the next. */
import { setTimeout as delay } from 'node:timers/promises';
import { Cluster } from '@kv/harness';
import { measuredOptions, type Daemon } from '../measured-member.js';
import { countReactions, type Reactions } from '../member-metrics.js';
import { figuresOf, type LoadFigures } from './figures.js';
import { GoLoad } from './go-load.js';
import type { Scenario } from './scenarios.js';

export interface Plan {
  readonly members: number;
  /** Turns on TLS for clients and peers, and logins with a password. */
  readonly isSecure: boolean;
  readonly faultMs: number;
}

export type Figures = LoadFigures & Reactions & { readonly elections: number };

/** Members that have just started pause often, and judge more patiently for a few seconds. */
const WARM_UP_MS = 7000;
/** The load goes on for this long after the fault, so that sessions and elections that the member's return costs are counted. */
const AFTERMATH_MS = 2000;

/** Returns the highest term of the members that respond. One that sends its clients away does not. */
async function termOf({ members }: Cluster): Promise<number> {
  const terms: number[] = [];
  const asked = members.map(async ({ client }) =>
    terms.push(Number((await client.status()).raftTerm)),
  );
  await Promise.any(asked);
  await Promise.race([Promise.allSettled(asked), delay(300)]);
  return Math.max(...terms);
}

export async function playScenario(
  { play, share = 1 }: Scenario,
  daemon: Daemon,
  plan: Plan,
): Promise<Figures> {
  await using cluster = await Cluster.start({
    ...measuredOptions(daemon),
    ...(plan.isSecure && { tls: 'server', users: [{ name: 'root', password: 'secret' }] }),
    members: plan.members,
    hasDiskFaults: true,
    hasNetworkFaults: true,
  });
  using load = new GoLoad(cluster);
  await load.started();
  const [reactions] = await Promise.all([countReactions(cluster.members), delay(WARM_UP_MS)]);
  const term = await termOf(cluster);
  const leader = await cluster.leader();
  const follower = cluster.member(cluster.members.indexOf(leader) - 1);

  const faultMs = Date.now();
  await Promise.all([
    Promise.resolve(play({ cluster, leader, follower })),
    delay(share * plan.faultMs),
  ]);
  const healedMs = Date.now();
  cluster.network.heal();
  for (const member of cluster.members) {
    if (!member.isRunning) throw new Error(`${member.name} has exited:\n${cluster.logs()}`);
    member.disk.heal();
    member.resume();
  }
  await delay(AFTERMATH_MS);
  await load.drain();
  const figures = figuresOf(load.observations, plan.members, {
    faultMs,
    healedMs,
    endMs: Date.now(),
  });
  return { ...figures, ...(await reactions()), elections: (await termOf(cluster)) - term };
}
