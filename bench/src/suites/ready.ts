/** The time from the start of an empty member until it has answered a linearizable read. */
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { Contender } from '../contenders.js';
import type { Options } from '../options.js';
import type { Side } from '../side.js';

/** etcd's first election comes after a random time of up to a second, so a few starts would say little. */
const STARTS_PER_ROUND = 5;

/** `open` returns a side with an empty store that has not been started. */
export function compareReadiness(
  { rounds, baseline }: Pick<Options, 'rounds' | 'baseline'>,
  open: (contender: Contender) => Side,
  say: (line: string) => void,
): Promise<Comparison[]> {
  return runContest({
    section: 'starting and idling',
    rows: [
      ['readyMs', 'a new member until it answers a read', 'ms'],
      ['cpuMs', 'its CPU time until then', 'ms'],
    ],
    headline: 'readyMs',
    options: { rounds: STARTS_PER_ROUND * rounds, baseline },
    say,
    measure: async (contender) => {
      await using side = open(contender);
      return { readyMs: await side.start(), cpuMs: side.processorMicros() / 1000 };
    },
  });
}
