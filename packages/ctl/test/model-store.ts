/** A model of the store with all its revisions, and seeded choices, for the tests of `undo`. */
import * as fc from 'fast-check';
import type { Content, Pair, Span, Step, Store, WriteResult } from '../src/changes/store.js';

export type Random = (below: number) => number;
export type State = ReadonlyMap<string, Pair>;

/** Neighbours that a double cannot tell apart. */
export const LEASES: readonly bigint[] = [2n ** 62n + 1n, 2n ** 62n + 2n];
export const FIRST_REVISION: bigint = 2n ** 60n;

export class Crash extends Error {}

export class ModelStore implements Store {
  readonly states = new Map<bigint, State>([[FIRST_REVISION, new Map()]]);
  readonly leases = new Set(LEASES);
  revision = FIRST_REVISION;
  stepsMax = Infinity;
  /** Runs before each write, and decides its fate. */
  fate: () => 'normal' | 'requestLost' | 'responseLost' | 'crashBefore' | 'crashAfter' = () =>
    'normal';

  at(revision = 0n): State {
    const state = this.states.get(revision || this.revision);
    if (state === undefined) throw new Error('compacted');
    return state;
  }

  commit(changes: readonly (readonly [string, Content | undefined])[]): void {
    const state = new Map(this.at());
    const modRevision = ++this.revision;
    for (const [key, content] of changes) {
      if (content === undefined) state.delete(key);
      else state.set(key, { ...content, key, modRevision, version: 1n });
    }
    this.states.set(modRevision, state);
  }

  compact(): void {
    for (const revision of this.states.keys()) {
      if (revision < this.revision) this.states.delete(revision);
    }
  }

  expire(id: bigint): void {
    this.leases.delete(id);
    const attached = [...this.at().values()].filter(({ lease }) => lease === id);
    this.commit(attached.map(({ key }) => [key, undefined]));
  }

  get(key: string, revision: bigint): Promise<Pair | undefined> {
    return Promise.resolve(this.at(revision).get(key));
  }

  getEach(keys: readonly string[], revision: bigint): ReturnType<Store['getEach']> {
    return Promise.resolve(keys.map((key) => this.at(revision).get(key)));
  }

  page({ start, end }: Span, revision: bigint, limit: number): ReturnType<Store['page']> {
    const all = [...this.at(revision).values()]
      .filter(({ key }) => key >= start && (end === undefined || key < end))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
    const pairs = all.slice(0, Math.min(limit, 5));
    return Promise.resolve({ pairs, more: pairs.length < all.length });
  }

  hasLease(id: bigint): Promise<boolean> {
    return Promise.resolve(this.leases.has(id));
  }

  write(steps: readonly Step[]): Promise<WriteResult> {
    const fate = this.fate();
    const isSent = fate !== 'requestLost' && fate !== 'crashBefore';
    const result = isSent ? this.#txn(steps) : undefined;
    if (fate === 'normal' && result !== undefined) return Promise.resolve(result);
    if (fate.startsWith('crash')) return Promise.reject(new Crash());
    return Promise.resolve({ type: 'unknown', error: new Crash() });
  }

  #txn(steps: readonly Step[]): WriteResult {
    if (steps.length > this.stepsMax) return { type: 'tooLarge', error: undefined };
    if (steps.some(({ key, guard }) => (this.at().get(key)?.modRevision ?? 0n) !== guard)) {
      return { type: 'conflict' };
    }
    if (steps.some(({ after }) => after && after.lease !== 0n && !this.leases.has(after.lease))) {
      return { type: 'leaseGone', error: undefined };
    }
    this.commit(steps.map(({ key, after }) => [key, after]));
    return { type: 'written' };
  }
}

function randomOf(seed: number): Random {
  let state = seed >>> 0;
  return (below) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

export const pick = <T>(random: Random, choices: readonly T[]): T =>
  choices[random(choices.length)] as T;

export const forSeeds = (
  check: (random: Random) => Promise<void>,
  numRuns: number = 400,
): Promise<void> =>
  fc.assert(
    fc.property(fc.noBias(fc.integer()), (seed) => check(randomOf(seed))),
    { numRuns, endOnFailure: true },
  );
