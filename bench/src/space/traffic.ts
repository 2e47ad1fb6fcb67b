/** Counts the bytes that a member writes under Kubernetes' traffic. Both builds run at the same time, so that the machine's load affects them alike. */
import { setTimeout as delay } from 'node:timers/promises';
import { ControlPlane } from '../kubernetes/control-plane.js';
import { storeBytes, writtenBytes } from '../measured-member.js';
import { Side } from '../side.js';
import { mib, type Goal } from './goal.js';

export type TrafficOptions = Readonly<
  Record<'pods' | 'rate' | 'interval' | 'compactions', number>
> & { readonly engine: string };

export async function compareWrites(
  ours: string,
  baseline: string,
  options: TrafficOptions,
  say: (line: string) => void,
): Promise<Goal> {
  const flags = [
    options.engine === 'sqlite' ? '--compression' : `--storage-engine=${options.engine}`,
  ];
  await using our = new Side({ name: 'ours', executable: ours, members: 1, flags });
  await using their = new Side({ name: 'baseline', executable: baseline, members: 1, flags });
  await Promise.all([our.start(), their.start()]);
  const [after, before] = await Promise.all([
    bytesPerWrite(our, options, say),
    bytesPerWrite(their, options, say),
  ]);
  return {
    text: `${Math.round(after)} bytes on disk per write, ${(after / before).toFixed(3)} times the baseline's ${Math.round(before)} (at most 1.05)`,
    isMet: after <= 1.05 * before,
  };
}

async function bytesPerWrite(
  side: Side,
  { pods, rate, interval, compactions }: TrafficOptions,
  say: (line: string) => void,
): Promise<number> {
  using plane = new ControlPlane({
    urls: side.urls,
    revision: await side.revision(),
    pods,
    values: 'real',
    seed: 1,
  });
  await plane.populate();
  // A running cluster has two intervals of history before a compaction, which removes the older one.
  await plane.saturate(rate * interval);
  let previous = await plane.check();
  await plane.saturate(rate * interval);
  const [bytes, writes] = [writtenBytes(side.leader), plane.written.writes];
  for (let n = 1; n <= compactions; n++) {
    const revision = previous;
    previous = await plane.check();
    await plane.writeSteadily(rate, async () => {
      await Promise.all([plane.compact(revision), delay(interval * 1000)]);
    });
    say(
      `${side.name}, interval ${n}: ${mib(writtenBytes(side.leader) - bytes)} written so far, the store has ${mib(storeBytes(side.leader))}`,
    );
  }
  await plane.check();
  return (writtenBytes(side.leader) - bytes) / (plane.written.writes - writes);
}
