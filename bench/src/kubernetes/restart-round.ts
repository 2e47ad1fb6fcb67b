/** One round of the suite `restart` on one side: each of three members restarts in turn, while the apiservers write at a steady rate. */
import { availableParallelism } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type { Member } from '@kv/harness';
import { startMeasured } from '../measured-member.js';
import type { Side } from '../side.js';
import { ControlPlane, type Timing } from './control-plane.js';
import { p99Within, type Plan } from './round.js';

export type RestartPlan = Pick<
  Plan,
  'pods' | 'values' | 'steadyPerSecond' | 'steadySeconds' | 'warmUpSeconds'
>;

/** Each p99 is that of the writes of all apiservers, over the three restarts together. */
export type RestartFigures = Readonly<
  Record<'warmP99Ms' | 'awayP99Ms' | 'newP99Ms' | 'awaySeconds' | 'newFreeCores', number>
>;

interface Restart {
  readonly away: readonly Timing[];
  readonly returned: readonly Timing[];
  readonly awaySeconds: number;
  readonly freeCores: number;
}

const mean = (values: readonly number[]): number =>
  values.reduce((sum, value) => sum + value, 0) / values.length;

const p99Of = (timings: readonly Timing[]): number => p99Within(timings, 0, Infinity);

/** The member's apiserver moves to `other` before the stop, and returns as soon as the member serves, as gRPC's balancer does. */
async function restart(
  side: Side,
  plane: ControlPlane,
  plan: RestartPlan,
  [member, other]: readonly [Member, Member],
): Promise<Restart> {
  const usedMicros = (): number => {
    const { user, system } = process.cpuUsage();
    return side.processorMicros() + user + system;
  };
  let [returnedMs, awaySeconds, usedCores] = [0, 0, 0];
  const timings = await plane.writeSteadily(plan.steadyPerSecond, async () => {
    const moved = await plane.move(member.clientUrl, other.clientUrl);
    const stoppedMs = performance.now();
    await member.stop();
    await startMeasured(member);
    returnedMs = performance.now();
    awaySeconds = (returnedMs - stoppedMs) / 1000;
    const before = usedMicros();
    await Promise.all([moved.undo(), delay(plan.steadySeconds * 1000)]);
    usedCores = (usedMicros() - before) / (1000 * (performance.now() - returnedMs));
  });
  await plane.check();
  return {
    away: timings.filter(({ dueMs }) => dueMs < returnedMs),
    returned: timings.filter(({ dueMs }) => dueMs >= returnedMs),
    awaySeconds,
    freeCores: availableParallelism() - usedCores,
  };
}

/** Starts the side, and rejects if an event differs from what was acknowledged. The caller stops the side. */
export async function runRestartRound(
  side: Side,
  plan: RestartPlan,
  seed: number,
): Promise<RestartFigures> {
  await side.start();
  const { pods, values, steadyPerSecond } = plan;
  const revision = await side.revision();
  using plane = new ControlPlane({ urls: side.urls, revision, pods, values, seed });
  const writeFor = (seconds: number): Promise<Timing[]> =>
    plane.writeSteadily(steadyPerSecond, () => delay(seconds * 1000));
  await plane.populate();
  await writeFor(plan.warmUpSeconds);
  const warm = await writeFor(plan.steadySeconds);
  await plane.check();
  const { leader } = side;
  const [first = leader, second = leader] = side.members.filter((member) => member !== leader);
  const restarts = [
    await restart(side, plane, plan, [first, second]),
    await restart(side, plane, plan, [second, first]),
  ];
  // Writes may fail during a handover, so it happens between two phases. The last restart thus has a new process as its leader.
  await side.lead(first);
  restarts.push(await restart(side, plane, plan, [leader, second]));
  return {
    warmP99Ms: p99Of(warm),
    awayP99Ms: p99Of(restarts.flatMap(({ away }) => away)),
    newP99Ms: p99Of(restarts.flatMap(({ returned }) => returned)),
    awaySeconds: mean(restarts.map(({ awaySeconds }) => awaySeconds)),
    newFreeCores: mean(restarts.map(({ freeCores }) => freeCores)),
  };
}
