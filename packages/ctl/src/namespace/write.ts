/** Writes an approved plan into a cluster whose controllers and users keep working. */
import type { ObjectStep, Omission, Plan } from './plan.js';

/** After this many plans in a row that were outdated before their first write, the run gives up. */
const ATTEMPTS_MAX = 5;

export interface WritePorts {
  /** Plans again from the cluster's present state. */
  plan(): Promise<Plan>;
  /** Writes one object in a revision of its own. Resolves with false if its key has changed since it was planned. */
  write(step: ObjectStep): Promise<boolean>;
  /** Gives the controllers time to see what was written. */
  wait(): Promise<void>;
}

export interface Outcome {
  /** The number of the namespace's objects that were written. */
  readonly written: number;
  /** The approved objects that cannot get their old state after all. */
  readonly missed: readonly Omission[];
  /** The number of approved objects that were not written because the run stopped early. */
  readonly remaining: number;
  readonly stopped?: { readonly error: unknown };
}

/**
 * The user may have read the plan for minutes, and an address or a volume may have been given away meanwhile. So the writes follow a new
 * plan, and another one after each conflict, because the objects after a step may depend on it. Only approved objects are written, each
 * once. This never rejects.
 */
export async function writeApproved(approved: Plan, ports: WritePorts): Promise<Outcome> {
  const actions = new Map(objectSteps(approved).map(({ path, action }) => [path, action]));
  const written = new Set<string>();
  try {
    for (let idle = 0; idle < ATTEMPTS_MAX; idle++) {
      const plan = await ports.plan();
      const open = plan.steps.filter(({ path }) => !written.has(path));
      if (!open.some(({ path }) => actions.has(path))) {
        return { written: written.size, missed: missedOf(approved, plan, written), remaining: 0 };
      }
      const surprise = open.find(
        ({ path, action }) => action !== 'allocate' && actions.get(path) !== action,
      );
      if (surprise !== undefined)
        throw new Error(`${surprise.label} has changed since the plan was shown`);
      if (plan.losses.some((loss) => !approved.losses.includes(loss))) {
        throw new Error('a claim has lost its volume since the plan was shown');
      }
      for (const step of open) {
        if (step.waits) await ports.wait();
        if (!(await ports.write(step))) break;
        if (step.action === 'allocate') continue;
        written.add(step.path);
        idle = -1;
      }
      // If the garbage collector deletes what was written, the next plan shows it.
      await ports.wait();
    }
    throw new Error('other clients keep changing the objects of the plan');
  } catch (error) {
    return {
      written: written.size,
      missed: [],
      remaining: actions.size - written.size,
      stopped: { error },
    };
  }
}

const objectSteps = ({ steps }: Plan): readonly ObjectStep[] =>
  steps.filter(({ action }) => action !== 'allocate');

function missedOf(approved: Plan, last: Plan, written: ReadonlySet<string>): readonly Omission[] {
  const absent = new Set(
    last.steps.filter(({ action }) => action === 'create').map(({ path }) => path),
  );
  const omissions = new Map(last.omissions.map((omission) => [omission.path, omission]));
  return objectSteps(approved).flatMap(({ path, label }) => {
    if (absent.has(path))
      return [{ path, label, reason: 'it was written, and deleted again at once' }];
    return written.has(path) ? [] : (omissions.get(path) ?? []);
  });
}
