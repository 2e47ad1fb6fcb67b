// The test commands. Vitest and the checks do the work. This script builds first, runs them in phases, and adds up the results.
//   main.mjs quick|slow|all [--affected] [--shard=N/M]              one tier or all three
//   main.mjs quick|slow|all [PACKAGE [FILE...]] [VITEST_OPTION...]   the same in one vitest process, with its full output
//   main.mjs check [WORD...]                                        the checks, or those with a WORD in their name
//   main.mjs verify [SCRIPT]                                        the checks, quick and slow; SCRIPT installs other programs
// A FILE is any part of a path. A file that is named runs whichever tier it belongs to.
import { build } from '../build.mjs';
import { root } from '../toolchain.mjs';
import { recordDurations } from './durations.mjs';
import { planOf } from './plan.mjs';
import { chooseSeed } from './seed.mjs';
import { realSteps } from './steps.mjs';
import { detailsOf, outcomeOfCheck, summaryOf } from './summary.mjs';

/** Vitest cannot interrupt a test that blocks its event loop, and CI should still get a summary. */
const VERIFY_MINUTES_MAX = 80;

const stop = new AbortController();
const { signal } = stop;
/** The long commands repeat these lines before the summary, because CI may keep only the end of a log. */
const notes = [];

function note(line) {
  if (command !== 'quick') notes.push(`${line}\n`);
  process.stdout.write(`${line}\n`);
}

const words = process.argv.slice(2).filter((argument) => argument !== '--');
const recordsDurations = words.includes('--record-durations');
const [command, ...args] = words.filter((word) => word !== '--record-durations');
const repeat = chooseSeed(command, args, process.env, root);
if (repeat !== undefined) note(`To repeat this run: ${repeat}`);
let run;
try {
  run = planOf(command, args, { ...realSteps(signal), signal, note });
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exit(2);
}

if (command === 'verify')
  setTimeout(() => stop.abort(new Error('timed out')), VERIFY_MINUTES_MAX * 60_000).unref();
const buildFailure = build();
if (buildFailure) process.stderr.write(buildFailure.output);
if (command === 'verify') note(`The build took ${Math.round(process.uptime())} s.`);
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(name, () => stop.abort(new Error('interrupted')));
const outcomes = buildFailure ? [outcomeOfCheck('build', buildFailure)] : await run();
// A run that was stopped between two steps has no failed process.
if (signal.aborted) outcomes.push(outcomeOfCheck('the run', { problem: signal.reason.message }));
else if (recordsDurations) recordDurations(outcomes);
const failures = outcomes.flatMap((outcome) => outcome.failures);
process.stdout.write(detailsOf(failures) + notes.join('') + summaryOf(outcomes));
process.exitCode = failures.length > 0 ? 1 : 0;
