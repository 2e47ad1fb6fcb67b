/** Runs one plan on real processes. */
import { rmSync } from 'node:fs';
import { need, type SkipReason } from '@kv/harness';
import { ACTIONS } from './actions.js';
import { Clients } from './clients.js';
import { plantingModule, type DefectName } from './defects.js';
import { FEATURES } from './features.js';
import { noteGaps } from './gaps.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { argumentsOf, stepText, type Plan, type Step } from './plan.js';
import {
  afterFounding,
  awaitStarts,
  checkTwoClusters,
  expectCleanReport,
  keepBackup,
  recover,
} from './recovery.js';
import { Site, type SiteOptions } from './site.js';

export interface RunOptions extends Pick<SiteOptions, 'onNote' | 'signal'> {
  readonly defect?: DefectName | undefined;
  /** The folder that gets the members' logs if the run fails. */
  readonly logFolder?: string;
}

export interface Outcome {
  /** A `Violation`, or another error if the campaign could not carry out the plan. */
  readonly failure: Error | undefined;
  /** For a failure: what happened, and the command that repeats the plan up to the step that failed. */
  readonly report: string;
  readonly counts: ReadonlyMap<string, number>;
}

const needsDisks = ({ steps }: Plan): boolean =>
  steps.some(({ action }) => ACTIONS[action].needsDisks);

/** Returns what this machine lacks for the plan, or undefined if it has everything. */
export function missingFor(plan: Plan): SkipReason {
  const { features } = plan;
  return (
    (features.includes('etcd-member') ? need.etcd() : undefined) ??
    (features.includes('previous-release') ? need.release() : undefined) ??
    (needsDisks(plan) ? need.smallDisk() : undefined)
  );
}

export async function runPlan(plan: Plan, options: RunOptions = {}): Promise<Outcome> {
  const { features, steps } = plan;
  const missing = missingFor(plan);
  if (missing !== undefined) throw new Error(`the plan cannot run: ${missing}`);
  const { logFolder, defect, onNote, signal } = options;
  await using site = await Site.open({
    features,
    hasDisks: needsDisks(plan),
    flagsOf: (name, ...place) => FEATURES[name].flags?.(...place) ?? [],
    preload: defect && plantingModule(defect),
    onStart: noteGaps,
    onNote,
    signal,
  });
  await using _clients = new Clients(site.machines, site.ledger);
  let begun = 0;
  try {
    for (const feature of features) await FEATURES[feature].beforeFounding?.(site);
    await found(site);
    for (const feature of features) site.count(`feature: ${feature}`);
    for (const step of steps) {
      if (begun === 0 || steps[begun - 1]?.action === 'recover') await keepBackup(site);
      begun += 1;
      await take(site, step);
    }
    if (steps.at(-1)?.action !== 'recover') await recover(site);
    await expectCleanReport(site);
    if (site.misunderstood.size > 0)
      throw new Violation('advice helps', 'some of it is not understood');
    return { failure: undefined, report: '', counts: site.counts };
  } catch (error) {
    const failure = error instanceof Error ? error : new Error(String(error));
    if (logFolder !== undefined) {
      rmSync(logFolder, { recursive: true, force: true });
      site.saveLogs(logFolder);
    }
    const shortest = argumentsOf({ features, steps: steps.slice(0, Math.max(1, begun)) });
    const report = [
      failure.message,
      ...[...site.misunderstood].map(
        ([sentence, source]) => `  remedies.ts has no row for "${sentence}" in ${source}`,
      ),
      ...site.journal.map((line) => `# ${line}`),
      ...(logFolder === undefined
        ? site.machines.flatMap(lastLinesOf)
        : [`# The members' logs are in ${logFolder}`]),
      `npm run operator -- ${shortest}${defect === undefined ? '' : ` --defect ${defect}`}`,
    ];
    return { failure, report: report.join('\n'), counts: site.counts };
  }
}

/** Returns the last log line of each kind, so that a repeated warning does not hide what a member waits for. */
function lastLinesOf({ label, lines }: Machine): readonly string[] {
  const last = new Set(new Map(lines.map((line) => [line.msg, line])).values());
  return lines
    .filter((line) => last.has(line))
    .slice(-12)
    .map((line) => `# ${label}: ${JSON.stringify(line).slice(0, 400)}`);
}

async function found(site: Site): Promise<void> {
  const { fleet } = site;
  const [first, , last] = fleet;
  if (first === undefined || last === undefined) throw new Error('a site has three founders');
  // etcd cannot use --join, and cannot be added once a feature that it lacks is on. So it founds such a cluster.
  if (site.has('etcd-member')) (site.has('join') ? first : last).program = 'etcd';
  if (site.has('previous-release')) last.program = 'previous';
  for (const machine of fleet) {
    if (site.has('join')) machine.clusterFlags = machine === first ? [] : site.flagsToJoin(machine);
    else machine.clusterFlags = site.listFlags(fleet);
    const isMixed = machine.program === 'current' && last.program !== 'current';
    const waitsForNobody = isMixed && site.has('static-list');
    site.start(machine, ...(waitsForNobody ? ['--strict-founding=false'] : []));
  }
  for (const feature of site.features) await FEATURES[feature].duringFounding?.(site);
  await site.until(
    'the cluster is founded',
    async () => (await site.serving()).length === fleet.length,
  );
  await afterFounding(site);
  await recover(site);
}

async function take(site: Site, step: Step): Promise<void> {
  const action = ACTIONS[step.action];
  const suits = ({ program }: Machine): boolean =>
    action.hitsAnyProgram === true || program === 'current';
  const candidates = site.fleet.filter(suits);
  const numberOf = (machine: Machine): number => site.machines.indexOf(machine) + 1;
  const victim = candidates.find((machine) => numberOf(machine) >= step.machine) ?? candidates[0];
  if (victim === undefined) throw new Error(`no machine suits ${step.action}`);
  site.note(stepText({ ...step, machine: numberOf(victim) }).toUpperCase());
  if (await action.run(site, victim, step.variant)) site.count(`action: ${step.action}`);
  else site.note('there is nothing to act on');
  noteGaps(site);
  await awaitStarts(site);
  await checkTwoClusters(site);
}
