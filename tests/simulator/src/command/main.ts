/** `npm run sim`: runs seeds of one simulator, or searches with all of them. `--help` lists options and exit codes. */
import { randomInt } from 'node:crypto';
import { availableParallelism } from 'node:os';
import { argv, exit } from 'node:process';
import { simulatorCommand, type Options } from './options.js';
import { runSeeds } from './run-seeds.js';
import { search } from './search/search.js';
import { STOP_SIGNALS } from './search/worker-process.js';
import { print } from './simulators.js';

const MS_PER_MINUTE = 60_000;
const SEEDS = 0x7fff_ffff;
const USAGE_EXIT_CODE = 64;
const SEARCH_MINUTES = 10;

const command = simulatorCommand().exitOverride(({ exitCode }) => {
  exit(exitCode === 0 ? 0 : USAGE_EXIT_CODE);
});
// pnpm hands on the dashes that npm takes away.
const words = argv.slice(2).filter((argument) => argument !== '--');
const options = command.parse(words, { from: 'user' }).opts<Options>();
const firstSeed = options.seed ?? randomInt(SEEDS);
// Unlike `exit`, this lets a pipe take all of the output first.
process.exitCode = await (options.search ? runSearch(options) : runSeeds(seeds(options), options));

function runSearch({ count, minutes, jobs = availableParallelism() }: Options): Promise<number> {
  const interrupt = new AbortController();
  for (const name of STOP_SIGNALS) {
    process.on(name, () => {
      interrupt.abort();
    });
  }
  return search({
    firstSeed,
    count: count ?? Infinity,
    durationMs: (minutes ?? (count === undefined ? SEARCH_MINUTES : Infinity)) * MS_PER_MINUTE,
    jobs,
    signal: interrupt.signal,
    print,
  });
}

function* seeds({ minutes = Infinity, ...rest }: Options): Generator<number> {
  const { count = minutes === Infinity ? 1 : Infinity } = rest;
  const endMs = performance.now() + minutes * MS_PER_MINUTE;
  for (let seed = firstSeed; seed - firstSeed < count && performance.now() < endMs; seed++) {
    yield seed;
  }
}
