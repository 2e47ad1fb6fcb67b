/** The command line of `npm run operator`: runs seeds or one given plan, a few at a time, and prints how often everything occurred. */
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { ACTION_NAMES } from './actions.js';
import { runPlan } from './campaign.js';
import { DEFECT_NAMES, type DefectName } from './defects.js';
import { FEATURE_NAMES } from './features.js';
import { argumentsOf, parsePlan, planOf, type Plan } from './plan.js';

const LOGS = fileURLToPath(new URL('../../test-results/operator', import.meta.url));
const USAGE = `usage: npm run operator -- [--seed N] [--count N] [--only ACTION] [--parallel N] [--defect NAME] [--verbose] [--list]
       npm run operator -- --features NAME,... --steps ACTION[:mMACHINE[:VARIANT]],... [--defect NAME] [--verbose]`;
const EXIT_USAGE = 64;

interface Settings {
  readonly plans: readonly (readonly [name: string, plan: Plan])[];
  readonly parallel: number;
  readonly defect: DefectName | undefined;
  readonly isVerbose: boolean;
  readonly isListing: boolean;
}

function settingsOf(args: readonly string[]): Settings {
  const text = { type: 'string' } as const;
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      seed: text,
      count: text,
      only: text,
      parallel: text,
      defect: text,
      features: text,
      steps: text,
      verbose: flag,
      list: flag,
    },
  });
  const number = (name: 'seed' | 'count' | 'parallel', fallback: number): number => {
    const value = Number(values[name] ?? fallback);
    if (!Number.isInteger(value) || value < 1)
      throw new Error(`--${name} takes a positive integer`);
    return value;
  };
  const defect = DEFECT_NAMES.find((name) => name === values.defect);
  const { only, features, steps } = values;
  if (defect !== values.defect) throw new Error(`--defect takes one of ${DEFECT_NAMES.join(', ')}`);
  if (only !== undefined && !ACTION_NAMES.some((name) => name === only))
    throw new Error(`--only takes one of ${ACTION_NAMES.join(', ')}`);
  if (features !== undefined && steps === undefined) throw new Error('--features needs --steps');
  const seeds = Array.from({ length: number('count', 1) }, (_, n) => number('seed', 1) + n);
  const plans: Settings['plans'] =
    steps === undefined
      ? seeds.map((seed) => [`seed-${seed}`, planOf(seed)])
      : [[`plan-${process.pid}`, parsePlan(features ?? '', steps)]];
  return {
    plans: plans.filter(
      ([, plan]) => only === undefined || plan.steps.some(({ action }) => action === only),
    ),
    // A seed waits for timeouts most of the time.
    parallel: number('parallel', 2 * availableParallelism()),
    defect,
    isVerbose: values.verbose,
    isListing: values.list,
  };
}

/** Resolves with the exit code. */
export async function main(args: readonly string[]): Promise<number> {
  let settings: Settings;
  try {
    settings = settingsOf(args);
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : String(error)}\n${USAGE}`);
    return EXIT_USAGE;
  }
  if (!settings.isListing) return run(settings);
  for (const [name, plan] of settings.plans) console.log(`${name}: ${argumentsOf(plan)}`);
  return 0;
}

async function run({ plans, parallel, defect, isVerbose }: Settings): Promise<number> {
  const counts = new Map<string, number>([
    ...FEATURE_NAMES.map((name) => [`feature: ${name}`, 0] as const),
    ...ACTION_NAMES.map((name) => [`action: ${name}`, 0] as const),
  ]);
  const failed: string[] = [];
  let passed = 0;
  // After a signal, each seed stops its members and unmounts its disks.
  const interruption = new AbortController();
  const { signal } = interruption;
  for (const name of ['SIGINT', 'SIGTERM']) {
    process.on(name, () => {
      interruption.abort();
    });
  }
  const queue = plans.values();
  const work = async (): Promise<void> => {
    for (const [name, plan] of queue) {
      const startedMs = performance.now();
      const onNote = (line: string): void => {
        if (isVerbose) console.log(`${name} ${line}`);
      };
      const outcome = await runPlan(plan, {
        defect,
        onNote,
        signal,
        logFolder: `${LOGS}/${name}`,
      }).catch((error: unknown) => ({
        failure: error,
        report: String(error),
        counts: new Map<string, number>(),
      }));
      if (signal.aborted) return;
      for (const [what, count] of outcome.counts) counts.set(what, (counts.get(what) ?? 0) + count);
      const seconds = Math.round((performance.now() - startedMs) / 1000);
      if (outcome.failure === undefined) passed += 1;
      else failed.push(name);
      console.log(
        outcome.failure === undefined
          ? `${name} passed in ${seconds} s`
          : `${name} FAILED after ${seconds} s: ${outcome.report}\n`,
      );
    }
  };
  await Promise.all(Array.from({ length: parallel }, work));
  console.log(
    `\n${[...counts].map(([what, count]) => `${String(count).padStart(4)}  ${what}`).join('\n')}\n`,
  );
  console.log(
    `${passed} passed, ${failed.length} failed${failed.length > 0 ? `: ${failed.join(', ')}` : ''}`,
  );
  return passed === plans.length ? 0 : 1;
}
