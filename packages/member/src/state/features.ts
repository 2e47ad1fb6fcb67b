/**
 * Applies the log entries that turn on, use or disable features that etcd lacks. What a feature's own entries do is declared in its
 * module, in `requests/features/`.
 *
 * The store keeps a set of its enabled and disabled features from the first `feature disable` on, or from when a feature with tables is
 * turned on. Until then, turning on revision times only raises the data format, as in formats 1 to 3, so that a cluster can
 * still go back to that release.
 */
import type { MvccStore, PausableTxn } from '@kv/mvcc';
import { encodeFeatureSet, featureSetKey, type FeatureSet } from '@kv/mvcc/internal';
import type { LogIndex } from '@kv/raft';
import { assertNever, invariant } from '@kv/wire';
import { MemberError } from '../ports/errors.js';
import type {
  FeatureCommand,
  FeatureEntryCommand,
  FeatureOnCommand,
  FeatureSwitchCommand,
} from '../requests/command.js';
import {
  featureSet,
  featuresUsedIn,
  storedFeatures,
  switchableFeatures,
} from '../requests/features.js';
import type { ApplyContext, FeatureEntry, SwitchableFeature } from '../requests/feature.js';
import { EXTENSIONS } from '../requests/features/lookup.js';
import { DONE, type Outcome } from '../requests/outcome.js';

export type FeatureEffect =
  /** The store's data format was raised. Members that do not support the new format are excluded from the cluster from now on. */
  | { readonly type: 'formatRaised'; readonly format: number }
  /** One of a feature's own log entries, of the kind `entry`, has taken effect. */
  | { readonly type: 'featureEntryApplied'; readonly entry: FeatureEntry }
  /** The stored set of features changed from `before` to `after`. `before` is undefined if no set was stored yet. */
  | {
      readonly type: 'featuresChanged';
      readonly before: FeatureSet | undefined;
      readonly after: FeatureSet;
    };

/** The store, transaction and log index with which a feature command is applied. */
export interface FeatureScope {
  readonly store: MvccStore;
  readonly txn: PausableTxn;
  readonly quotas: ApplyContext['quotas'];
  /** The index of the log entry. */
  readonly index: LogIndex;
  /** The list to which the entry's effects are added. */
  readonly effects: { push(...effects: readonly FeatureEffect[]): unknown };
}

/** Applies a feature command. Throws if it names a feature or a data format that this release does not know. */
export function applyFeatureCommand(scope: FeatureScope, command: FeatureCommand): Outcome {
  switch (command.type) {
    case 'featureEntry':
      return applyEntry(scope, command);
    case 'featureOn':
      turnOn(scope, command);
      return DONE;
    case 'featureSwitch':
      applySwitch(scope, command);
      return DONE;
    case 'featuresPurged': {
      // The log purge is complete only if `purgeIndex` is unchanged. If a later entry has advanced it, members must
      // discard their logs up to the new index first.
      const set = storedFeatures(scope.store);
      if (set?.purgeIndex === command.index) save(scope, { ...set, purgeIndex: 0 });
      return DONE;
    }
    default:
      return assertNever(command, 'a command about features has a known type');
  }
}

/** Raises the store's data format. It does nothing if the store already has that format, as when two successive leaders propose it. */
export function raiseFormat(store: MvccStore, format: number): readonly FeatureEffect[] {
  if (format <= store.format) return [];
  store.raiseFormat(format);
  return [{ type: 'formatRaised', format }];
}

/**
 * Throws if the store uses a feature of a newer release. Such a feature needs no new data format, so the store opens; but this member
 * would neither maintain the feature's tables nor be able to apply its entries.
 */
export function refuseUnknownFeatures(store: MvccStore): void {
  const known = new Set([...switchableFeatures, ...EXTENSIONS].map(({ name }) => name));
  const unknown = storedFeatures(store)?.enabled.filter((name) => !known.has(name));
  if (unknown === undefined || unknown.length === 0) return;
  throw new MemberError(
    'unsupported_data',
    `the store uses the feature ${unknown.join(', ')}, which this release does not know: start the release that wrote it`,
  );
}

function applyEntry(
  scope: FeatureScope,
  { feature, entry, request }: FeatureEntryCommand,
): Outcome {
  const set = setGoverning(feature, scope.store);
  if (set?.enabled.includes(feature.name) === false) {
    ignoreEntry(scope, set);
    return { type: 'featureOff' };
  }
  const result = entry.apply(request, contextOf(scope, feature));
  scope.effects.push({ type: 'featureEntryApplied', entry });
  return { type: 'featureEntry', revision: scope.txn.revision, result };
}

function turnOn(scope: FeatureScope, { feature, format }: FeatureOnCommand): void {
  const set = setGoverning(feature, scope.store);
  // The entry asks for the feature's extension by naming the extension's data format.
  const extension = format === feature.extension?.storeFormat ? feature.extension : undefined;
  // An entry that names any other data format than this release has for the feature comes from a newer release.
  // Raising the format then fails with an error that names that release.
  if (set === undefined || format !== (extension ?? feature).storeFormat) {
    scope.effects.push(...raiseFormat(scope.store, format));
    return;
  }
  // The format rises even if the entry has no effect, which keeps away the members that cannot apply the entry.
  if (set.disabled.includes(feature.name)) save(scope, { ...set, purgeIndex: scope.index }, format);
  else {
    const enabled = including(set.enabled, feature.name);
    save(
      scope,
      { ...set, enabled: extension ? including(enabled, extension.name) : enabled },
      format,
    );
  }
}

function applySwitch(scope: FeatureScope, { name, isAllowed }: FeatureSwitchCommand): void {
  const { store, txn, index } = scope;
  const feature = findFeature(name);
  if (feature === undefined) {
    throw new MemberError(
      'unsupported_data',
      `entry ${index} of the log switches the feature ${name}, which this release does not know: start the release that the other members run`,
    );
  }
  const { enabled, disabled } = storedFeatures(store) ?? impliedSet(store);
  if (isAllowed) {
    save(scope, { enabled, disabled: excluding(disabled, name), purgeIndex: index });
    return;
  }
  save(scope, {
    enabled: enabled.filter((each) => each !== name && each !== feature.extension?.name),
    disabled: including(disabled, name),
    purgeIndex: index,
  });
  feature.turnOff?.(contextOf(scope, feature));
  for (const table of feature.tables.map((each) => txn.table(each))) {
    for (const [key] of table.entries()) table.delete(key);
  }
}

/**
 * Handles an entry of a feature that is off. A leader can propose such an entry before it has applied the entry that
 * disables the feature. The entry has no effect, but etcd could not apply it, so all members must discard their logs up
 * to and including it.
 */
function ignoreEntry(scope: FeatureScope, set: FeatureSet): void {
  save(scope, { ...set, purgeIndex: scope.index });
}

/** Like `ignoreEntry`, for a feature whose entries the applier handles itself. */
export function ignoreCommand(scope: FeatureScope): void {
  ignoreEntry(scope, storedFeatures(scope.store) ?? impliedSet(scope.store));
}

/**
 * Stores the set of enabled and disabled features, and raises the store's data format to `format`, and at least to the
 * first one that has such a set.
 */
function save({ store, txn, effects }: FeatureScope, after: FeatureSet, format = 0): void {
  const before = storedFeatures(store);
  // Write the row with the feature set before raising the data format, because a store of that format must always
  // contain the row.
  txn.bucket('meta').put(featureSetKey, encodeFeatureSet(after));
  effects.push(
    { type: 'featuresChanged', before, after },
    ...raiseFormat(store, Math.max(format, featureSet.storeFormat)),
  );
}

/**
 * Returns the set of enabled and disabled features that decides whether this feature is on. Returns undefined if the
 * store's data format alone decides that, as in formats 1 to 3.
 */
function setGoverning(
  { storeFormat }: SwitchableFeature,
  store: MvccStore,
): FeatureSet | undefined {
  const needsSet = storeFormat >= featureSet.storeFormat;
  return storedFeatures(store) ?? (needsSet ? impliedSet(store) : undefined);
}

/** Returns the feature set that a store of data format 1 to 3 implies. Those formats do not store the set. */
function impliedSet(store: MvccStore): FeatureSet {
  const enabled = featuresUsedIn(store).filter((name) => findFeature(name) !== undefined);
  return { enabled, disabled: [], purgeIndex: 0 };
}

function contextOf(scope: FeatureScope, feature: SwitchableFeature): ApplyContext {
  const { store, txn, index, quotas } = scope;
  return {
    quotas,
    index,
    revision: txn.revision,
    store,
    meta: () => txn.bucket('meta'),
    table(name) {
      // Allow only declared tables, because `feature disable` would not delete the rows of any other.
      invariant(feature.tables.includes(name), 'a feature declares the tables that it uses', {
        name,
      });
      return txn.table(name);
    },
  };
}

function findFeature(name: string): SwitchableFeature | undefined {
  return switchableFeatures.find((feature) => feature.name === name);
}

function excluding(names: readonly string[], name: string): readonly string[] {
  return names.filter((each) => each !== name);
}

function including(names: readonly string[], name: string): readonly string[] {
  return [...excluding(names, name), name];
}
