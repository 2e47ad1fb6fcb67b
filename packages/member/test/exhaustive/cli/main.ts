/** Runs the exhaustive check. Without options it runs all of `RUNS`, and it exits with 1 after a violation. */
import { parseArgs } from 'node:util';
import { DEFECTS } from '../defects.ts';
import { explore, type Bounds } from '../explore.ts';
import { SETTINGS } from '../scenarios.ts';

/** Each further fault multiplies the states by 20 to 100. These bounds fit into ten minutes. */
const RUNS: readonly (Bounds & { readonly scenario: string })[] = [
  ...['list', 'join', 'not-strict', 'founding', 'autopilot-founding', 'late-founder'].map(
    (scenario) => ({ scenario, faults: 2 }),
  ),
  ...['shrinking', 'growing', 'restoring'].map((scenario) => ({ scenario, faults: 2 })),
  { scenario: 'defaults', faults: 3 },
  { scenario: 'lone-founder', faults: 3 },
  { scenario: 'slow-founding', faults: 1 },
  // Address 0 is a follower, and the founder in the scenario `join`. Address 1 is the first leader.
  ...['list', 'join', 'not-strict'].flatMap((scenario) =>
    [0, 1].map((at) => ({ scenario, faults: 3, at })),
  ),
];

const text = { type: 'string' } as const;
const options = {
  scenario: text,
  faults: text,
  at: text,
  defect: text,
  verbose: { type: 'boolean' },
} as const;
const { values } = parseArgs({ options });
const names = SETTINGS.map(({ name }) => name);
const at = values.at === undefined ? undefined : Number(values.at);
const faults = Number(values.faults);
const chosen =
  values.faults === undefined ? RUNS : names.map((scenario) => ({ scenario, faults, at }));
const runs = chosen.filter(({ scenario }) => scenario === (values.scenario ?? scenario));
const plant = values.defect === undefined ? () => undefined : DEFECTS[values.defect];
const isValid =
  runs.every((run) => Number.isInteger(run.faults)) && [undefined, 0, 1, 2].includes(at);
if (runs.length === 0 || plant === undefined || !isValid) {
  const defects = Object.keys(DEFECTS).join('|');
  console.error(
    `usage: explore [--scenario ${names.join('|')}] [--faults N [--at 0|1|2]] [--defect ${defects}] [--verbose]`,
  );
  process.exit(2);
}
plant();
let total = 0;
for (const run of runs) {
  for (const setting of SETTINGS.filter(({ name }) => name === run.scenario)) {
    const { states, gaps, labels, violation } = explore(setting, run);
    const where = run.at === undefined ? '' : ` at address ${run.at}`;
    total += states;
    console.log(`${setting.name}, up to ${run.faults} faults${where}: ${states} states`);
    for (const [gap, count] of gaps) console.log(`  ${count} times in a known gap: ${gap}`);
    if (values.verbose === true)
      for (const label of [...labels].sort()) console.log(`  move: ${label}`);
    if (violation === undefined) continue;
    console.log(`violation: ${violation.join('\n  ')}`);
    process.exit(1);
  }
}
console.log(
  `${total} states, no violation, ${Math.round(process.cpuUsage().user / 1e6)} s of CPU time`,
);
