/** One run of the starvation benchmark: a new cluster of three members, a warm-up, and then the traffic under a CPU limit. */
import { StatusRequest, maintenanceService } from '@kv/proto';
import { runJob } from '@kv/threads';
import { countReactions, type Reactions } from '../member-metrics.js';
import { Side } from '../side.js';
import type { LimiterResult, LimiterTask } from './limiter-thread.js';
import { Traffic, type TrafficResult } from './traffic.js';

export interface Starvation {
  readonly quotaMs: number;
  readonly periodMs: number;
  readonly durationMs: number;
  readonly perSecond: number;
  readonly firstPort: number;
}

export interface Contestant {
  readonly name: string;
  readonly executable: string;
  readonly flags: readonly string[];
}

export interface StarvedRun extends TrafficResult, LimiterResult, Omit<Reactions, 'leaderChanges'> {
  /** By how much Raft's term has risen. */
  readonly elections: number;
  /** How often a member has found a leader after it had lost one, added up for all members. It may be the same leader again. */
  readonly leadersLost: number;
  /** The CPU time of one member, on average, in thousandths of a core. */
  readonly millicores: number;
}

/** The warm-up has no CPU limit, and keeps the work of the start out of the run. */
const WARM_UP_MS = 10_000;
const RECOVERY_MS_MAX = 30_000;

export async function measureStarved(
  contestant: Contestant,
  { quotaMs, periodMs, durationMs, perSecond, firstPort }: Starvation,
  signal: AbortSignal,
): Promise<StarvedRun> {
  await using side = new Side({
    ...contestant,
    members: 3,
    firstPort,
    access: 'tls',
    hasOwnSession: true,
  });
  await side.start();
  using traffic = new Traffic(side.urls);
  await traffic.start();
  await traffic.run(perSecond, WARM_UP_MS, signal);

  const termBefore = await termOf(side);
  const reactions = await countReactions(side.members);
  const microsBefore = side.processorMicros();
  const task: LimiterTask = {
    pids: side.members.map(({ process }) => process.pid),
    quotaMs,
    periodMs,
    durationMs,
  };
  const module = new URL('./limiter-thread.js', import.meta.url);
  const limiting = runJob<LimiterResult>({ module, name: 'the CPU limiter', signal }, task).then(
    (result) => {
      const millicores = (side.processorMicros() - microsBefore) / durationMs / task.pids.length;
      return { ...result, millicores };
    },
  );
  const sending = traffic.run(perSecond, durationMs, signal);
  // An interrupted limiter may leave members stopped, and a stopped process would not exit.
  const limited = await limiting.catch(async (error: unknown) => {
    await Promise.all(side.members.map((member) => member.stop('SIGKILL')));
    throw error;
  });
  const sent = await sending;
  await traffic.verify(RECOVERY_MS_MAX);
  const elections = (await termOf(side)) - termBefore;
  const { leaderChanges: leadersLost, ...actions } = await reactions();
  return { ...limited, ...sent, ...actions, elections, leadersLost };
}

/** Returns the term once the cluster has a leader, so that an election that is still due is counted. */
async function termOf(side: Side): Promise<number> {
  // A change of leader fails this read, and has then raised the term.
  await side.revision().catch(() => undefined);
  const { raftTerm } = await side.client.unary(maintenanceService.status, StatusRequest.create());
  return Number(raftTerm);
}
