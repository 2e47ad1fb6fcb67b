// The test commands. Turbo and vitest do the work. This script builds first, chooses the release tests of a CI run, and adds up the results.
//   main.mjs quick|slow|all [PACKAGE [FILE...]] [VITEST_OPTION...]   one tier or all three, of the workspace or of one package
//   main.mjs part                                                one part of the release tier, by the commit or by KV_PART=1..10
//   main.mjs check [WORD...]                                        the checks, or those with a WORD in their name
//   main.mjs verify [SCRIPT]                                        the checks, quick, slow and the part; SCRIPT installs other programs
// A FILE is any part of a path. A file that is named runs whichever tier it belongs to.
import { randomInt } from 'node:crypto';
import { build } from '../build.mjs';
import { recordDurations } from './durations.mjs';
import { runProcess } from './processes.mjs';
import { chosenByArguments, partOfRun, testFiles } from './selection.mjs';
import { runQuickTests, runTasks, runTests, VITEST } from './steps.mjs';
import { detailsOf, outcomeOfCheck, summaryOf } from './summary.mjs';

const PROJECTS = { quick: ['quick', 'isolated'], slow: ['slow'], all: [] };
/** These checks wait for no timer and read nothing that a test writes, so they can run in the background. */
const STATIC_CHECKS = [
  'lint:packages',
  'lint:root',
  'types',
  'format',
  'check:licences',
  'check:released-types',
];
/** Packing writes to a folder that the slow tests also use, so these run before them. */
const ARTIFACT_CHECKS = ['tarball', 'check:archive', 'check:released-data'];
/** Vitest cannot interrupt a test that blocks its event loop, and CI should still get a summary. */
const VERIFY_MINUTES_MAX = 80;

const stop = new AbortController();
const { signal } = stop;
/** These lines are repeated before the summary, because CI may keep only the end of a long log. */
const notes = [];

const vitest = (args) => () => runTests([...VITEST, ...args], { signal });
const checks = (tasks, options) => () => runTasks(tasks, { signal, ...options });
const quickTests = () => runQuickTests({ signal });
const script = (path) => async () => [outcomeOfCheck(path, await runProcess([path], { signal }))];
const together =
  (...steps) =>
  async () =>
    (await Promise.all(steps.map((step) => step()))).flat();
const inOrder = (first, second) => async () => [
  ...(await first()),
  ...(signal.aborted ? [] : await second()),
];

function part() {
  const { files, note } = partOfRun();
  notes.push(note);
  return files;
}

const hasWord = (name, word) => name === word || name.split(/[:-]/).includes(word);

function namedChecks(words) {
  const all = [...STATIC_CHECKS, ...ARTIFACT_CHECKS];
  const unknown = words.find((word) => !all.some((name) => hasWord(name, word)));
  if (unknown !== undefined)
    throw new Error(
      `No check has the word "${unknown}" in its name. The checks: ${all.join(', ')}`,
    );
  return all.filter((name) => words.length === 0 || words.some((word) => hasWord(name, word)));
}

/** Returns the run as one step. The longer tiers share one vitest process, because most of their time is in one package. */
function plan(command, args) {
  if (command === 'check') return checks(namedChecks(args));
  if (command === 'part') {
    if (args.length > 0) throw new Error('Choose the part with KV_PART.');
    return vitest(part());
  }
  if (command === 'verify') {
    setTimeout(() => stop.abort(new Error('timed out')), VERIFY_MINUTES_MAX * 60_000).unref();
    const first = together(inOrder(quickTests, checks(ARTIFACT_CHECKS)), ...args.map(script));
    const second = vitest([...testFiles('**/*.slow.test.ts'), ...part()]);
    return together(inOrder(first, second), checks(STATIC_CHECKS, { isBackground: true }));
  }
  if (!Object.hasOwn(PROJECTS, command)) throw new Error(`Unknown command: ${command}`);
  if (args.length > 0 || command === 'slow')
    return vitest(chosenByArguments(PROJECTS[command], args));
  return command === 'quick'
    ? quickTests
    : inOrder(quickTests, vitest(['--project=slow', '--project=release']));
}

const [command, ...args] = process.argv.slice(2).filter((argument) => argument !== '--');
if (command !== 'quick') process.env['KV_CLIENTS'] ??= '1';
if (command === 'all') {
  process.env['KV_LONG'] ??= '1';
  notes.push(`KV_RUN_SEED=${(process.env['KV_RUN_SEED'] ??= String(randomInt(1, 1e6)))}`);
}
let run;
try {
  run = plan(command, args);
} catch (error) {
  process.stderr.write(`${error.message}\n`);
  process.exit(2);
}

const buildFailure = build();
if (buildFailure) process.stderr.write(buildFailure.output);
for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'])
  process.on(name, () => stop.abort(new Error('interrupted')));
const noteLines = notes.map((note) => `${note}\n`).join('');
process.stdout.write(noteLines);
const outcomes = buildFailure ? [outcomeOfCheck('build', buildFailure)] : await run();
if (
  command === 'all' &&
  args.length === 0 &&
  process.env['KV_RECORD_DURATIONS'] === '1' &&
  !signal.aborted
) {
  recordDurations(Object.fromEntries(outcomes.map(({ path, seconds }) => [path, seconds])));
}
const failures = outcomes.flatMap((outcome) => outcome.failures);
process.stdout.write(detailsOf(failures) + noteLines + summaryOf(outcomes));
process.exitCode = failures.length > 0 ? 1 : 0;
