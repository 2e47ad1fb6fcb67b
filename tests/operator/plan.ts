/** Turns a seed into a plan, and a plan into the command line that repeats it. A plan is fixed, but real processes may react differently each time. */
import { Random } from '../chaos/random.js';
import { ACTIONS, ACTION_NAMES, type ActionName } from './actions.js';
import { hasFeature, type FeatureName } from './feature-name.js';
import { FEATURES, FEATURE_NAMES } from './features.js';

export interface Step {
  readonly action: ActionName;
  /** The number of the machine. If that machine is not in the fleet or does not suit the action, the next one that does is taken. */
  readonly machine: number;
  readonly variant: number;
}

export interface Plan {
  readonly features: readonly FeatureName[];
  readonly steps: readonly Step[];
}

/** Each episode begins with a healthy cluster, and ends with a recovery. */
const EPISODES = 3;
const SECOND_ACTION_CHANCE = 0.4;
const ADVICE_CHANCE = 0.35;
const ENDING_CHANCE = 0.6;

export function planOf(seed: number): Plan {
  const random = new Random(Math.imul(seed, 0x9e3779b1));
  // A feature that needs another has its own source of chance, so that adding one leaves the plans without it as they are.
  const forDependents = new Random(Math.imul(seed, 0x85ebca6b));
  const features: FeatureName[] = [];
  const has = (name: FeatureName): boolean => hasFeature(features, name);
  const chooseFeatures = (isLast: boolean): void => {
    for (const name of FEATURE_NAMES) {
      const {
        chance,
        needs,
        excludes = [],
        isChosenLast = false,
        isDrawnApart = needs !== undefined,
      } = FEATURES[name];
      if (isChosenLast !== isLast || has(name)) continue;
      const isDrawn =
        (needs === undefined || has(needs)) &&
        (typeof chance === 'number'
          ? (isDrawnApart ? forDependents : random).next() < chance
          : chance(seed));
      if (isDrawn && !excludes.some(has)) features.push(name);
    }
  };
  chooseFeatures(false);
  const stepOf = (action: ActionName): Step => ({
    action,
    // The first machine is chosen more often, because with --join it is the founder.
    machine: random.pick([1, 1, 2, 3]),
    variant: random.between(1, ACTIONS[action].variants ?? 1) - 1,
  });
  const cards = ACTION_NAMES.filter((name) => ACTIONS[name].fits?.(has) ?? true).flatMap((name) =>
    Array.from({ length: ACTIONS[name].weight }, () => name),
  );
  const deck = cards.filter((name) => ACTIONS[name].endsPlan !== true);
  const endings = cards.filter((name) => ACTIONS[name].endsPlan === true);
  const steps: Step[] = [];
  for (let episode = 0; episode < EPISODES; episode++) {
    steps.push(stepOf(random.pick(deck)));
    if (random.next() < SECOND_ACTION_CHANCE) {
      steps.push(stepOf(random.pick(deck.filter((name) => ACTIONS[name].needsHealth !== true))));
    }
    if (random.next() < ADVICE_CHANCE) steps.push({ action: 'run-advice', machine: 1, variant: 0 });
    steps.push({ action: 'recover', machine: 1, variant: 0 });
  }
  chooseFeatures(true);
  if (endings.length > 0 && random.next() < ENDING_CHANCE) {
    steps.push(stepOf(random.pick(endings)), { action: 'recover', machine: 1, variant: 0 });
  }
  return { features, steps };
}

/** Writes a step as `ACTION[:mMACHINE[:VARIANT]]`. */
export function stepText({ action, machine, variant }: Step): string {
  if (ACTIONS[action].weight === 0) return action;
  return `${action}:m${machine}${variant === 0 ? '' : `:${variant}`}`;
}

export function argumentsOf({ features, steps }: Plan): string {
  return `--features ${features.join()} --steps ${steps.map(stepText).join()}`;
}

/** The reverse of `argumentsOf`. Throws if a name is unknown. */
export function parsePlan(features: string, steps: string): Plan {
  const known = <T extends string>(names: readonly T[], name: string): T => {
    const found = names.find((each) => each === name);
    if (found === undefined) throw new Error(`"${name}" is not one of ${names.join(', ')}`);
    return found;
  };
  const stepIn = (text: string): Step => {
    const [, name = text, machine = '1', variant = '0'] =
      /^([\w-]+)(?::m([1-9])(?::(\d))?)?$/.exec(text) ?? [];
    const action = known(ACTION_NAMES, name);
    if (Number(variant) >= (ACTIONS[action].variants ?? 1))
      throw new Error(`${action} has no variant ${variant}`);
    return { action, machine: Number(machine), variant: Number(variant) };
  };
  return {
    features: features
      .split(',')
      .filter((name) => name !== '')
      .map((name) => known(FEATURE_NAMES, name)),
    steps: steps.split(',').map(stepIn),
  };
}
