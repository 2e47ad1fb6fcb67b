/** Sustained puts of 100 kB that do not compress. Every round has a new store, and only one side runs at a time. */
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { Contender } from '../contenders.js';
import { LARGE_VALUE_BYTES, loadLarge } from '../large-values.js';
import { diskBytes, residentPeakBytes } from '../measured-member.js';
import type { Options } from '../options.js';
import { figure } from '../report.js';
import type { Side } from '../side.js';

const MEBIBYTE = 1024 * 1024;
const GIBIBYTE = 1024 * MEBIBYTE;

export interface LargeValuesSetting {
  readonly options: Pick<Options, 'rounds' | 'baseline' | 'gibibytes'>;
  /** Returns a side with an empty store that has not been started. */
  readonly open: (contender: Contender, flags: readonly string[]) => Side;
  readonly say: (line: string) => void;
}

export function compareLargeValues({
  options: { rounds, baseline, gibibytes },
  open,
  say,
}: LargeValuesSetting): Promise<Comparison[]> {
  const count = Math.ceil((gibibytes * GIBIBYTE) / LARGE_VALUE_BYTES);
  // The files are larger than the values, and no side may reach its quota.
  const quota = `--quota-backend-bytes=${Math.ceil(2 * gibibytes + 1) * GIBIBYTE}`;
  return runContest({
    section: `${figure(count)} values of 100 kB`,
    rows: [
      ['perSecond', 'puts', 'requests/s', 'more'],
      ['micros', 'CPU per put', 'µs'],
      ['p99Ms', 'p99 of puts', 'ms'],
      ['peakMiB', 'resident memory at its peak', 'MiB'],
      ['diskMiB', 'the data directory', 'MiB'],
    ],
    headline: 'perSecond',
    options: { rounds, baseline },
    say,
    measure: async (contender) => {
      await using side = open(contender, [quota]);
      await side.start();
      const [revisionBefore, microsBefore] = [await side.revision(), side.processorMicros()];
      const { perSecond, p99Ms = NaN } = await loadLarge(side, count);
      const micros = (side.processorMicros() - microsBefore) / count;
      // A put that timed out and was repeated may have been applied twice.
      const applied = (await side.revision()) - revisionBefore;
      if (applied < count) throw new Error(`only ${applied} of ${count} puts were applied`);
      return {
        perSecond,
        micros,
        p99Ms,
        peakMiB: residentPeakBytes(side.leader) / MEBIBYTE,
        diskMiB: diskBytes(side.leader) / MEBIBYTE,
      };
    },
  });
}
