// The test commands. Vitest and the checks do the work. This script builds first, runs them in phases, and adds up the results.
// Its first argument is quick, slow, all, check or verify. That of verify is a script that installs the other programs.
import { build } from '../build.mjs';
import { root } from '../toolchain.mjs';
import { recordDurations } from './durations.mjs';
import { planOf } from './plan.mjs';
import { chooseSeed } from './seed.mjs';
import { refuseOptionsOfNpm } from './selection.mjs';
import { realSteps } from './steps.mjs';
import { detailsOf, outcomeOfCheck, summaryOf } from './summary.mjs';

const USAGE = `npm test [-- [--affected] [--shard=N/M]]              the quick tests, package by package
npm test -- [PACKAGE] [FILE...] [VITEST_OPTION...]    some tests in one vitest process, with its full output
npm run test:slow, npm run test:all                   the slow tier or all tiers, with the same arguments
npm run check [-- WORD...]                            the checks, or those with a WORD in their name
npm run verify                                        the checks, and the quick and the slow tests

A FILE is any part of a path, and runs whichever tier it belongs to. KV_SEED and KV_EFFORT choose the seeds and the effort.
docs/testing.md has the details.
`;

/** Vitest cannot interrupt a test that blocks its event loop, and CI should still get a summary. */
const VERIFY_MINUTES_MAX = 86;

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
if (args.includes('--help') || args.includes('-h')) {
  process.stdout.write(USAGE);
  process.exit(0);
}
const repeat = chooseSeed(command, args, process.env, root);
let run;
try {
  refuseOptionsOfNpm(process.env);
  // This module refuses a bad KV_SEED or KV_EFFORT. Otherwise each package would fail with a stack trace.
  await import('../../tests/harness/src/campaign.ts');
  if (![undefined, '', 'darwin', 'win32'].includes(process.env['KV_TEST_SYSTEM']))
    throw new Error('KV_TEST_SYSTEM must be darwin or win32.');
  run = planOf(command, args, { ...realSteps(signal), signal, note });
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exit(2);
}
if (repeat !== undefined) note(`To repeat this run: ${repeat}`);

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
