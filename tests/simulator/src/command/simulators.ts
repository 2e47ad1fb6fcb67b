/** Gives all simulators one interface, and chooses among them by the command's options. */
import { stdout } from 'node:process';
import { RawClient } from '@kv/client/raw';
import { LivenessFailure, SafetyViolation, simulate as simulateRaft } from '@kv/raft/testing';
import {
  findDefect,
  followingDefects,
  foundingDefects,
  quotaDefects,
  retryDefects,
  simulate,
  simulateFollowing,
  simulateFounding,
  simulateOutcomes,
  simulateQuotas,
  simulateRetries,
  type ViolationKind,
} from '../index.js';
import { engineStores } from './engine-stores.js';
import { lifecycleDefects } from '../lifecycle/defects.js';
import { outcomesIn } from '../lifecycle/operations.js';
import { simulateLifecycle } from '../lifecycle/simulate.js';
import type { Options } from './options.js';
import { outcomeDefects } from './outcome-defects.js';
import { simulateStalls, stallDefects } from './stalls.js';

const MS_PER_SECOND = 1000;

export const print = (line: string): void => void stdout.write(`${line}\n`);

/** How often each fault and event has occurred. It includes those that could have occurred and did not, with 0. */
export type Counts = Readonly<Record<string, number>>;

export interface SeedResult {
  readonly violation?:
    | { readonly kind: ViolationKind; readonly message: string; readonly cause?: unknown }
    | undefined;
  /** The last lines of the trace. */
  readonly lines: readonly string[];
  /** The same for every run of a seed. The Raft simulator keeps no trace. */
  readonly traceHash?: string;
  readonly counts: Counts;
}

export function runSeed(seed: number, options: Options): Promise<SeedResult> {
  const verbose = options.verbose && { print };
  const settings = <Defect>(own: readonly Defect[]): { defect?: Defect } => {
    const defect = own.find((each) => each === options.defect);
    return { ...(defect && { defect }), ...verbose };
  };
  if (options.raft) return Promise.resolve(runRaft(seed));
  if (options.retries) return simulateRetries(seed, settings(retryDefects));
  if (options.following) return simulateFollowing(seed, settings(followingDefects));
  if (options.founding) return simulateFounding(seed, settings(foundingDefects));
  if (options.quotas) return simulateQuotas(seed, settings(quotaDefects));
  if (options.stalls) return simulateStalls(seed, settings(stallDefects));
  if (options.outcomes) {
    return simulateOutcomes(seed, {
      openClient: (client) => RawClient.open(client),
      ...settings(outcomeDefects),
    });
  }
  return options.lifecycle ? runLifecycle(seed, options) : runCluster(seed, options);
}

function runRaft(seed: number): SeedResult {
  try {
    const counts = Object.entries(simulateRaft(seed)).filter(([name]) => name !== 'seed');
    return { lines: [], counts: Object.fromEntries(counts) };
  } catch (cause) {
    let kind: ViolationKind = 'crash';
    if (cause instanceof SafetyViolation) kind = 'correctness';
    else if (cause instanceof LivenessFailure) kind = 'liveness';
    return { violation: { kind, message: String(cause), cause }, lines: [], counts: {} };
  }
}

async function runLifecycle(seed: number, options: Options): Promise<SeedResult> {
  const defect = lifecycleDefects.find((each) => each === options.defect);
  const steps = lifecycleDefects.find((each) => each === options.profile)?.steps;
  const result = await simulateLifecycle(seed, {
    ...(defect && { defect }),
    ...(steps && { steps }),
    ...(options.verbose && { print }),
  });
  return { ...result, counts: outcomesIn(result.counts) };
}

async function runCluster(seed: number, options: Options): Promise<SeedResult> {
  const defect = options.defect && findDefect(options.defect.name);
  const profile = options.profile && findDefect(options.profile.name);
  const result = await simulate(seed, {
    always: options.fault ?? new Map(),
    ...(options.engine && { openStore: engineStores(options.engine) }),
    ...(defect && { defect }),
    ...(profile && { overrides: profile.overrides }),
    ...(options.autopilot && { autopilot: true }),
    ...(options.sickness && { sickness: true }),
    ...(options.priorities && { priorities: true }),
    ...(options.verbose && { print }),
  });
  const simulatedSeconds = Math.round(result.simulatedMs / MS_PER_SECOND);
  return { ...result, counts: { simulatedSeconds, ...result.statistics.toCounts() } };
}

export function sumOf(first: Counts, second: Counts): Counts {
  const sum = { ...first };
  for (const [name, count] of Object.entries(second)) sum[name] = (sum[name] ?? 0) + count;
  return sum;
}

/** The stack of the error that caused a violation, if there is one. */
export function stackOf({ violation }: SeedResult): readonly string[] {
  return violation?.cause instanceof Error ? [violation.cause.stack ?? ''] : [];
}
