// Decides what a test command runs, and in which order. It starts no process itself, so tests can give it steps of their own.
import { ARTIFACT_CHECKS, namedChecks, STATIC_CHECKS } from './checks.mjs';
import { checkPromises } from './promises.mjs';
import { chosenByArguments, PROJECTS, readScope, workOf } from './selection.mjs';
import { outcomeOfCheck } from './summary.mjs';

/**
 * @typedef {import('./summary.mjs').Outcome} Outcome
 *
 * @typedef {object} Steps
 * @property {AbortSignal} signal No further phase begins once it is aborted.
 * @property {(line: string) => void} note Prints a line that the summary may repeat.
 * @property {(dirs: string[]) => Promise<Outcome[]>} quickTests
 * @property {(files: string[]) => Promise<Outcome[]>} simulations
 * @property {(args: string[]) => Promise<Outcome[]>} vitest
 * @property {(names: string[], isBackground?: boolean) => Promise<Outcome[]>} checks
 * @property {(path: string) => Promise<Outcome[]>} script
 * @property {() => Promise<Outcome[]>} findEtcd
 * @property {() => string[]} affectedPackages
 */

const together =
  (...phases) =>
  async () =>
    (await Promise.all(phases.map((phase) => phase()))).flat();

const inOrder =
  (...phases) =>
  async () => {
    const outcomes = [];
    for (const phase of phases) outcomes.push(...(await phase()));
    return outcomes;
  };

/** Returns a function that makes a timed phase from a step. A phase without items is left out, because vitest would then run every file. */
const phasesOf =
  ({ signal, note }) =>
  (name, items, step) =>
  async () => {
    if (signal.aborted || items.length === 0) return [];
    const startMs = performance.now();
    const outcomes = await step(items);
    note(`${name} took ${Math.round((performance.now() - startMs) / 1000)} s.`);
    return outcomes;
  };

function testPhases({ packages, simulations, processes }, steps) {
  const phase = phasesOf(steps);
  return [
    phase('The quick tests', packages, steps.quickTests),
    phase('The simulations', simulations, steps.simulations),
    phase('The tests with real processes', processes, steps.vitest),
  ];
}

/**
 * Real clusters lose their leaders when a compiler or a simulator takes their CPU time, so they wait until all of those have finished.
 * Until then, the static checks use whatever CPU time the other phases leave. Tests cannot do that, because they would time out.
 */
function verify(scripts, steps) {
  const phase = phasesOf(steps);
  const [quick, simulations, processes] = testPhases(workOf(['quick', 'slow']), steps);
  const artifacts = phase('The checks of artifacts', ARTIFACT_CHECKS, steps.checks);
  const computing = together(
    inOrder(quick, artifacts, simulations),
    phase('The static checks', STATIC_CHECKS, (names) => steps.checks(names, true)),
    ...scripts.map((path) => phase(path, [path], () => steps.script(path))),
  );
  return async () => {
    const outcomes = await inOrder(computing, steps.findEtcd, processes)();
    return steps.signal.aborted ? outcomes : [...outcomes, ...checkPromises(outcomes)];
  };
}

/**
 * Returns the whole run as one function. Throws if the arguments are wrong, so that a mistake is reported before the build.
 * @param {string} command
 * @param {string[]} args
 * @param {Steps} steps
 * @returns {() => Promise<Outcome[]>}
 */
export function planOf(command, args, steps) {
  if (command === 'verify') return verify(args, steps);
  if (command === 'check') {
    const names = namedChecks(args);
    const named = (all) => () => steps.checks(all.filter((name) => names.includes(name)));
    return inOrder(named(STATIC_CHECKS), named(ARTIFACT_CHECKS));
  }
  if (!Object.hasOwn(PROJECTS, command)) throw new Error(`Unknown command: ${command}`);
  const scope = readScope(args);
  if (scope === undefined) {
    const chosen = chosenByArguments(PROJECTS[command], args);
    return () => steps.vitest(chosen);
  }
  const tiers = command === 'all' ? ['quick', 'slow', 'release'] : [command];
  return async () => {
    let dirs;
    try {
      if (scope.isAffected) dirs = steps.affectedPackages();
    } catch (error) {
      const problem = 'cannot list the affected packages';
      return [outcomeOfCheck('turbo', { problem, output: error.message })];
    }
    if (dirs !== undefined) steps.note(`Affected packages: ${dirs.join(', ') || 'none'}`);
    return inOrder(...testPhases(workOf(tiers, { dirs, shard: scope.shard }), steps))();
  };
}
