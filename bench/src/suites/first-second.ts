/** Puts in the first second after a start: nothing is compiled, cached or allocated yet. */
import type { Comparison, Sample } from '../comparison.js';
import { seriesOf } from '../comparison.js';
import { putsByH2load } from '../generators.js';
import { answeredWithin, tailOf } from '../request-log.js';
import { inTurn } from '../rounds.js';
import { shapeName } from '../shape.js';
import type { Side } from '../side.js';

const SHAPE = { connections: 100, streams: 1 };
const WINDOW_MS = 1000;
/** Enough for more than a second on either side. */
const FIRST_GUESS = 15_000;

/** Starts an empty side and loads it at once, with more requests if these did not last. */
async function startAndPut(side: Side, requests: number): Promise<Sample | undefined> {
  await side.start();
  const { log } = await putsByH2load(side, SHAPE, requests);
  const durations = answeredWithin(log, WINDOW_MS);
  if (durations.length === log.startMs.length) return undefined;
  return { perSecond: (durations.length / WINDOW_MS) * 1000, ...tailOf(durations) };
}

/** `open` makes both sides anew, not started. */
export async function compareFirstSeconds(
  open: () => { readonly ours: Side; readonly theirs: Side },
  rounds: number,
  say: (line: string) => void,
): Promise<Comparison> {
  const samples = { ours: [] as Sample[], theirs: [] as Sample[] };
  const requests = { ours: FIRST_GUESS, theirs: FIRST_GUESS };
  for (let round = 0; round < rounds; round += 1) {
    for (const which of inTurn({ ours: 'ours', theirs: 'theirs' } as const, round)) {
      let sample: Sample | undefined;
      while (sample === undefined) {
        const opened = open();
        await using _ours = opened.ours;
        await using _theirs = opened.theirs;
        sample = await startAndPut(opened[which], requests[which]);
        if (sample === undefined) requests[which] *= 2;
      }
      samples[which].push(sample);
      say(
        `first second, round ${String(round + 1)}: ${which} ${sample.perSecond.toFixed(0)} requests/s`,
      );
    }
  }
  return {
    section: 'puts on new processes',
    name: `put ${shapeName(SHAPE)}, first second`,
    unit: 'requests/s',
    better: 'more',
    ours: seriesOf(samples.ours),
    theirs: seriesOf(samples.theirs),
  };
}
