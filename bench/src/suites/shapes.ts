/** Small puts and reads by shape, from one request at a time to thousands in flight, on new and on warm processes. */
import type { Comparison, Sample } from '../comparison.js';
import { inOrderOf } from '../contenders.js';
import type { Contender } from '../contenders.js';
import type { LoadGenerator } from '../generators.js';
import { loadAverage } from '../machine.js';
import { comparisonsOf, measureOnce, progressOf } from '../rounds.js';
import type { Workload } from '../rounds.js';
import { inFlight, shapeName } from '../shape.js';
import type { Shape } from '../shape.js';
import type { Side } from '../side.js';

/** What one second of `--seconds` stands for, in requests. V8 has compiled a request's path after about 15,000 of them. */
const REQUESTS = { onNewAlone: 1000, onNew: 5000, warmUp: 10_000 };

export interface ShapeWorkload extends Workload {
  readonly shape: Shape;
}

/** Slow servers and slow disks manage this; the first warm-up corrects it. */
const guessPerSecond = (shape: Shape): number => Math.min(10_000, 1000 * inFlight(shape));

export function shapeWorkloads(
  shapes: readonly Shape[],
  generator: LoadGenerator,
  members: number,
  processes: 'new' | 'warm',
): ShapeWorkload[] {
  const workload = (
    what: string,
    verb: string,
    shape: Shape,
    run: Workload['run'],
  ): ShapeWorkload => ({
    section: `${what} on ${processes} processes${members > 1 ? `, ${members} members` : ''}`,
    name: `${verb} ${shapeName(shape)}`,
    unit: 'requests/s',
    guessPerSecond: guessPerSecond(shape),
    shape,
    run,
  });
  const get = (verb: string, shape: Shape, serializable: boolean): ShapeWorkload =>
    workload('reads', verb, shape, (side, requests) =>
      generator.get(side, shape, requests, serializable),
    );
  return [
    ...shapes.map((shape) =>
      workload('puts', 'put', shape, (side, requests) => generator.put(side, shape, requests)),
    ),
    ...shapes.map((shape) => get('get', shape, false)),
    // One shape is enough to show what confirming the leader costs.
    ...shapes.slice(-1).map((shape) => get('get (serializable)', shape, true)),
  ];
}

/**
 * Makes running sides warm. A lone client and many clients run different code, so the first and the last shape of each section get the same
 * large number of requests.
 */
export async function warmUp(
  workloads: readonly Workload[],
  sides: readonly Side[],
  seconds: number,
): Promise<void> {
  for (const ofSection of Map.groupBy(workloads, ({ section }) => section).values()) {
    for (const workload of ofSection.filter((_, at) => at === 0 || at === ofSection.length - 1)) {
      for (const side of sides) await workload.run(side, Math.ceil(REQUESTS.warmUp * seconds));
    }
  }
}

export interface NewSetting {
  readonly contenders: readonly Contender[];
  /** Returns a side with an empty store that has not been started. */
  readonly open: (contender: Contender) => Side;
  readonly rounds: number;
  readonly seconds: number;
  readonly say: (line: string) => void;
}

/** Each round starts new processes, and measures their first requests. Every side gets the same number of them. */
export async function compareOnNewProcesses(
  workload: ShapeWorkload,
  { contenders, open, rounds, seconds, say }: NewSetting,
): Promise<Comparison[]> {
  const count = inFlight(workload.shape);
  const requests = Math.max(
    2 * count,
    Math.ceil(seconds * (count === 1 ? REQUESTS.onNewAlone : REQUESTS.onNew)),
  );
  const measured = contenders.map((name) => ({ name, samples: [] as Sample[] }));
  for (let round = 0; round < rounds; round += 1) {
    const load = loadAverage();
    for (const { name, samples } of inOrderOf(round, measured)) {
      await using side = open(name);
      await side.start();
      samples.push(await measureOnce(workload, side, requests));
    }
    say(`new processes, ${progressOf(workload, round, load, measured)}`);
  }
  return comparisonsOf(workload, measured);
}
