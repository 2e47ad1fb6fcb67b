/** `npm run sim`: runs simulations from a seed on, each seed printed before it runs. `--help` lists options and exit codes. */
import { randomInt } from 'node:crypto';
import { argv, exit, stdout } from 'node:process';
import { simulatorCommand, type Options } from './options.js';
import { runClusters } from './run-clusters.js';
import { runFollowing } from './run-following.js';
import { runLifecycles } from './run-lifecycles.js';
import { runOutcomes } from './run-outcomes.js';
import { runQuotas } from './run-quotas.js';
import { runRetries } from './run-retries.js';

const MS_PER_MINUTE = 60_000;
const SEEDS = 0x7fff_ffff;
const USAGE_EXIT_CODE = 64;

const command = simulatorCommand().exitOverride(({ exitCode }) => {
  exit(exitCode === 0 ? 0 : USAGE_EXIT_CODE);
});
// pnpm hands on the dashes that npm takes away.
const words = argv.slice(2).filter((argument) => argument !== '--');
const options = command.parse(words, { from: 'user' }).opts<Options>();
let run = runClusters;
if (options.lifecycle === true) run = runLifecycles;
else if (options.retries === true) run = runRetries;
else if (options.following === true) run = runFollowing;
else if (options.quotas === true) run = runQuotas;
else if (options.outcomes === true) run = runOutcomes;
// Unlike `exit`, this lets a pipe take all of the output first.
process.exitCode = await run(seedsOf(options), options);

/** Prints each seed before it runs, so that one that hangs is known. */
function* seedsOf({
  seed: first = randomInt(SEEDS),
  minutes = Infinity,
  ...rest
}: Options): Generator<number> {
  const { count = minutes === Infinity ? 1 : Infinity } = rest;
  const endMs = performance.now() + minutes * MS_PER_MINUTE;
  for (let seed = first; seed - first < count && performance.now() < endMs; seed++) {
    stdout.write(`seed ${seed}\n`);
    yield seed;
  }
}
