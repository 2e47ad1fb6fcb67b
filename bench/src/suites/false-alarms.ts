/** Checks that `--step-aside` does not take hard work for sickness. Only the leader gets the load, so its peers look healthier than it does. */
import { setTimeout as delay } from 'node:timers/promises';
import { kvService, RangeRequest } from '@kv/proto';
import { fillByTxns, keyOf, loadByPuts, putSteadily, readWithDeadlines } from '../loader.js';
import { compact, defragment, readSnapshot } from '../maintenance.js';
import { countReactions } from '../member-metrics.js';
import type { Side } from '../side.js';

const SATURATING = { connections: 100, streams: 10 };
const STEADY_PUTS_PER_SECOND = 200;
const LISTS_AT_ONCE = 3;
/** A reaction may come shortly after the work that has caused it. */
const AFTERMATH_MS = 1000;

async function listAll(side: Side, keys: number): Promise<void> {
  const request = RangeRequest.create({ key: keyOf(0), rangeEnd: keyOf(keys) });
  const { kvs } = await side.client.unary(kvService.range, request);
  if (kvs.length !== keys) throw new Error(`a list has ${kvs.length} of ${keys} keys`);
}

/** Reports one line for each kind of work. `side` runs and is empty. Rejects at the end if a request has failed or a member has acted. */
export async function checkFalseAlarms(
  side: Side,
  keys: number,
  report: (line: string) => void,
): Promise<void> {
  const besidePuts = (work: (side: Side) => Promise<void>) => () =>
    putSteadily(side, keys, STEADY_PUTS_PER_SECOND, () => work(side));
  const phases: Readonly<Record<string, () => Promise<unknown>>> = {
    'saturation by transactions': () => fillByTxns(side, 0, keys),
    'saturation by puts': () => loadByPuts(side, keys, SATURATING),
    'saturation by reads': () => readWithDeadlines(side, keys, SATURATING),
    'a compaction': besidePuts(compact),
    'a snapshot': besidePuts(readSnapshot),
    'a defragmentation': besidePuts(defragment),
    'large lists': besidePuts(async () => {
      await Promise.all(Array.from({ length: LISTS_AT_ONCE }, () => listAll(side, keys)));
    }),
  };
  const problems: string[] = [];
  for (const [name, work] of Object.entries(phases)) {
    const reactions = await countReactions(side.members);
    await work().catch((error: unknown) =>
      problems.push(`${name} did not complete: ${String(error)}`),
    );
    await delay(AFTERMATH_MS);
    const { handovers, stepsAside, replacements, leaderChanges } = await reactions();
    report(
      `false-alarms, ${name}, ${keys} keys: ${handovers} handovers, clients sent away ${stepsAside} times, leader suspected ${replacements} times, ${leaderChanges} leader changes seen`,
    );
    if (handovers + stepsAside + leaderChanges > 0)
      problems.push(`a member acted or lost its leader during ${name}`);
  }
  if (problems.length > 0) throw new Error(problems.join('; '));
}
