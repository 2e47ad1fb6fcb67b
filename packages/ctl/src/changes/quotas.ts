/** Works out what the quotas by prefix mean for a plan: whether its result fits, in which order it fits, and how long it takes. */
import type { Bytes, Content, Step } from './store.js';

/** A limit of 0 means that there is none. */
export interface Quota {
  readonly prefix: Bytes;
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly marginBytes: number;
  readonly usedKeys: number;
  readonly maxKeys: number;
  readonly maxBytesPerSecond: number;
}

export type Unit = 'keys' | 'bytes';

/** A quota, and the steps below its prefix in the order of the plan. */
export interface Share {
  readonly quota: Quota;
  readonly steps: readonly Step[];
}

/** Returns the quotas that the steps touch. */
export function sharesOf(quotas: readonly Quota[], steps: readonly Step[]): readonly Share[] {
  const shares = new Map(quotas.map((quota) => [quota.prefix, { quota, steps: [] as Step[] }]));
  const lengths = new Set(quotas.map(({ prefix }) => prefix.length));
  for (const step of steps) {
    for (const length of lengths) {
      if (length <= step.key.length) shares.get(step.key.slice(0, length))?.steps.push(step);
    }
  }
  return [...shares.values()].filter((share) => share.steps.length > 0);
}

function useOf(key: Bytes, content: Content | undefined, unit: Unit): number {
  if (content === undefined) return 0;
  return unit === 'keys' ? 1 : key.length + content.value.length;
}

/** By how much a step raises the use of its quotas. It is negative if the step frees room. */
export const growthOf = ({ key, before, after }: Step, unit: Unit): number =>
  useOf(key, after, unit) - useOf(key, before, unit);

/** One limit of a quota, with the use before and after the plan. */
export interface Limit extends Share {
  readonly unit: Unit;
  readonly max: number;
  /** The use up to which the server accepts these steps. It includes the margin if they create no key. */
  readonly allowed: number;
  readonly used: number;
  readonly needed: number;
}

function limitsOf({ quota, steps }: Share): readonly Limit[] {
  const limit = (unit: Unit, used: number, max: number, margin: number): Limit => {
    const needed = steps.reduce((sum, step) => sum + growthOf(step, unit), used);
    return { quota, steps, unit, max, allowed: max + margin, used, needed };
  };
  const createsKeys = steps.some(({ before }) => before === undefined);
  return [
    limit('keys', quota.usedKeys, quota.maxKeys, 0),
    limit('bytes', quota.usedBytes, quota.maxBytes, createsKeys ? 0 : quota.marginBytes),
  ].filter(({ max }) => max > 0);
}

/**
 * Returns the limits that would stop the plan. The server judges each transaction by its net effect, so above a limit it accepts a single
 * transaction that frees as much as it takes, but may refuse a part of the same steps.
 */
export function exceededLimits(shares: readonly Share[], isOneBatch: boolean): readonly Limit[] {
  return shares.flatMap(limitsOf).filter(({ steps, unit, allowed, used, needed }) => {
    const grows = isOneBatch ? needed > used : steps.some((step) => growthOf(step, unit) > 0);
    return grows && needed > allowed;
  });
}

/**
 * Returns the steps in an order in which the use never grows beyond a limit, or beyond the plan's result if that is higher. A step that
 * frees room moves forward only when the next one needs that room, so that a prefix is not emptied long before it is filled again.
 */
export function inFittingOrder(shares: readonly Share[], steps: readonly Step[]): readonly Step[] {
  const accounts = shares.flatMap(limitsOf).map(({ unit, allowed, used, needed, steps: own }) => ({
    unit,
    own,
    room: Math.max(allowed, needed) - used,
    freeing: own.filter((step) => growthOf(step, unit) < 0).reverse(),
  }));
  if (accounts.length === 0) return steps;
  const accountsOf = new Map<Step, typeof accounts>();
  for (const account of accounts) {
    for (const step of account.own)
      accountsOf.set(step, [...(accountsOf.get(step) ?? []), account]);
  }
  const ordered = new Set<Step>();
  const place = (step: Step): void => {
    if (ordered.has(step)) return;
    for (const account of accountsOf.get(step) ?? []) {
      const growth = growthOf(step, account.unit);
      while (growth > 0 && growth > account.room) {
        const other = account.freeing.pop();
        if (other === undefined) break;
        place(other);
      }
      account.room -= growth;
    }
    ordered.add(step);
  };
  for (const step of steps) place(step);
  return [...ordered];
}

/** How many seconds of a quota's write rate a step takes. Deletions take none. */
export const secondsAt = ({ maxBytesPerSecond }: Quota, { key, after }: Step): number =>
  maxBytesPerSecond > 0 ? useOf(key, after, 'bytes') / maxBytesPerSecond : 0;

/** Returns a function that gives the seconds which a step takes at the slowest rate of its quotas. */
export function paceOf(shares: readonly Share[]): (step: Step) => number {
  const seconds = new Map<Step, number>();
  for (const { quota, steps } of shares.filter((share) => share.quota.maxBytesPerSecond > 0)) {
    for (const step of steps) {
      seconds.set(step, Math.max(seconds.get(step) ?? 0, secondsAt(quota, step)));
    }
  }
  return (step) => seconds.get(step) ?? 0;
}
