/**
 * The feature gates of etcd with their stages and defaults, and the syntax of `--feature-gates` (etcd v3.7.1
 * server/features, pkg/featuregate).
 */
import { parseBool, parsed, quote, refused, type Parsed } from '@kv/base';

export interface FeatureGate {
  readonly stage: 'ALPHA' | 'BETA';
  readonly default: boolean;
  /** Describes the gate for the reference page. An ignored gate has `noEffect` instead. */
  readonly text?: string;
  /** Marks a gate that is accepted and ignored, and gives the reason. */
  readonly noEffect?: string;
}

export const FEATURE_GATES: ReadonlyMap<string, FeatureGate> = new Map<string, FeatureGate>([
  [
    'AllAlpha',
    {
      stage: 'ALPHA',
      default: false,
      text: 'Turns on every alpha gate that is not set explicitly.',
    },
  ],
  [
    'AllBeta',
    { stage: 'BETA', default: false, text: 'Turns on every beta gate that is not set explicitly.' },
  ],
  [
    'CompactHashCheck',
    {
      stage: 'ALPHA',
      default: false,
      text: 'The leader compares the hashes that the members computed during compactions, every --compact-hash-check-time.',
    },
  ],
  [
    'FastLeaseKeepAlive',
    {
      stage: 'BETA',
      default: true,
      noEffect: 'a lease renewal waits for a quorum, not for the applied index',
    },
  ],
  [
    'InitialCorruptCheck',
    {
      stage: 'ALPHA',
      default: false,
      text: 'At its start, the member compares a hash of its data with those of the other members before it serves clients.',
    },
  ],
  [
    'LeaseCheckpoint',
    {
      stage: 'ALPHA',
      default: false,
      noEffect:
        'the leader writes the remaining TTLs of leases to the log whenever no member runs etcd',
    },
  ],
  [
    'LeaseCheckpointPersist',
    {
      stage: 'ALPHA',
      default: false,
      noEffect: 'the remaining TTLs are always stored on disk',
    },
  ],
  [
    'PriorityRequest',
    { stage: 'ALPHA', default: false, noEffect: 'a request to revoke a lease is never held back' },
  ],
  [
    'SetMemberLocalAddr',
    {
      stage: 'ALPHA',
      default: false,
      noEffect: 'the operating system chooses the local address of connections to other members',
    },
  ],
  [
    'StopGRPCServiceOnDefrag',
    { stage: 'ALPHA', default: false, noEffect: 'requests are served during a defragmentation' },
  ],
  [
    'TxnModeWriteWithSharedBuffer',
    { stage: 'BETA', default: true, noEffect: 'the store is SQLite, not bbolt' },
  ],
]);

/** Parses a list such as `Name=true,Other=false`. If a name is repeated, its last value wins. */
export function parseGates(text: string): Parsed<ReadonlyMap<string, boolean>> {
  const gates = new Map<string, boolean>();
  for (const item of text.split(',')) {
    if (item.trim() === '') continue;
    const equals = item.indexOf('=');
    const name = (equals < 0 ? item : item.slice(0, equals)).trim();
    if (equals < 0) return refused(`missing bool value for ${name}`);
    const word = item.slice(equals + 1).trim();
    const value = parseBool(word);
    if (value === undefined) {
      const why = `strconv.ParseBool: parsing ${quote(word)}: invalid syntax`;
      return refused(`invalid value of ${name}=${word}, err: ${why}`);
    }
    gates.set(name, value);
  }
  for (const name of gates.keys()) {
    if (!FEATURE_GATES.has(name)) return refused(`unrecognized feature gate: ${name}`);
  }
  return parsed(gates);
}

/**
 * Returns the value of every gate. An explicit setting wins. Otherwise a gate is on if its default is on, or if
 * `AllAlpha` or `AllBeta` turns on its stage.
 */
export function effectiveGates(
  explicit: ReadonlyMap<string, boolean>,
): ReadonlyMap<string, boolean> {
  const ofStage = {
    ALPHA: explicit.get('AllAlpha') ?? false,
    BETA: explicit.get('AllBeta') ?? false,
  };
  return new Map(
    Array.from(FEATURE_GATES, ([name, gate]): [string, boolean] => [
      name,
      explicit.get(name) ?? (ofStage[gate.stage] || gate.default),
    ]),
  );
}
