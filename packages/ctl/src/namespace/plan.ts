/** Plans the restore of a Kubernetes namespace: from its past and the cluster's present to ordered steps and notes. It does no I/O. */
import { ALLOCATION_PATHS, withAllocations } from './addresses.js';
import { cautionsOf, versionCautions } from './cautions.js';
import { checkKeys, isAnotherCluster, type KeysInUse } from './encryption.js';
import { addressChanges, serviceOf, staleEndpoints } from './endpoints.js';
import { canOverwrite, differenceOf, overwritten } from './existing.js';
import { Fates, isExcludedBy } from './fates.js';
import { deadlineChanges } from './jobs.js';
import {
  isBeingDeleted,
  labelOf,
  listOf,
  Refusal,
  unreadable,
  withFields,
  type FieldChange,
  type KubeObject,
  type State,
} from './objects.js';
import { inOrder } from './order.js';
import { isRecreated, ownersOf } from './owners.js';
import { belongsTo, CLAIMS, NAMESPACES, SERVICES } from './paths.js';
import { replacementOf } from './replaced.js';
import { bindingOf } from './volumes.js';

export interface PlanOptions {
  readonly namespace: string;
  /** Each is a kind, or `KIND/NAME`. */
  readonly exclusions: readonly string[];
  /** Whether objects that have changed since get their old content. */
  readonly overwrites: boolean;
  /** Names of encryption keys that the user says the API server has. */
  readonly knownKeys: readonly string[];
}

export interface Present {
  /** The namespace's objects, and those elsewhere that they depend on or compete with. */
  readonly objects: State;
  readonly keysInUse: KeysInUse;
  /** For each resource, the API version of one of its objects. */
  readonly versionsInUse: ReadonlyMap<string, string | undefined>;
}

export interface ObjectStep {
  readonly action: 'create' | 'overwrite' | 'allocate';
  readonly path: string;
  readonly label: string;
  readonly value: string;
  /** The object that is replaced. The step is made only while that, or its absence, is unchanged. */
  readonly present: KubeObject | undefined;
  /** Whether the controllers need a moment to see the earlier steps first. */
  readonly waits: boolean;
}

/** An object of the past that does not get its old state. */
export interface Omission {
  readonly path: string;
  readonly label: string;
  readonly reason: string;
}

export interface Plan {
  readonly steps: readonly ObjectStep[];
  readonly omissions: readonly Omission[];
  /** How many objects of each kind are left to their controllers. */
  readonly recreated: ReadonlyMap<string, number>;
  /** Claims that do not get their data back. */
  readonly losses: readonly string[];
  readonly warnings: readonly string[];
}

/** Whether the past holds the namespace, and its deletion has not begun. Throws `Refusal` if the Namespace object cannot be read. */
export function isIntact(past: State, namespace: string): boolean {
  const object = past.get(`${NAMESPACES}/${namespace}`);
  if (object === undefined) return false;
  if (object.body === undefined) throw unreadable(object);
  return !isBeingDeleted(object);
}

/** Throws `Refusal` if writing would do harm. No step deletes an object, because that would bypass its finalizers. */
export function planNamespace(
  past: State,
  present: Present,
  options: PlanOptions,
  nowMs: number,
): Plan {
  const { namespace, exclusions } = options;
  if (!isIntact(past, namespace)) {
    throw new Refusal(`the namespace ${namespace} was missing or being deleted at that point`);
  }
  checkPresent(present.objects, namespace);
  const objects = [...past.values()].filter(({ path }) => belongsTo(path, namespace));
  checkExclusions(objects, exclusions);
  const fates = new Fates(past, present.objects, exclusions, nowMs);
  const draft = new Draft();
  for (const object of objects) {
    const fate = fates.of(object);
    switch (fate.type) {
      case 'create': {
        const binding = object.resource === CLAIMS ? bindingOf(object, present.objects) : {};
        const changes: FieldChange[] = [
          ...(binding.changes ?? []),
          ...deadlineChanges(object),
          ...addressChanges(object, past, present.objects),
        ];
        if (fate.owners.length < ownersOf(object).length) {
          changes.push([
            ['metadata', 'ownerReferences'],
            fate.owners.length > 0 ? fate.owners : undefined,
          ]);
        }
        if (binding.warning !== undefined) draft.losses.push(binding.warning);
        draft.values.set(object, withFields(object.value, changes));
        break;
      }
      case 'exists':
        planExisting(draft, object, fate.present, present.objects, options.overwrites);
        break;
      case 'recreated':
        if (!fates.hasController(object)) break;
        draft.recreated.set(object.kind, (draft.recreated.get(object.kind) ?? 0) + 1);
        break;
      case 'leftOut':
        draft.omit(object, fate.reason);
    }
  }
  const written = [...draft.values.keys()];
  const isForeign = isAnotherCluster(past, present.objects);
  checkKeys(written, present.keysInUse, options.knownKeys, isForeign);
  const created = written.filter(({ path }) => !present.objects.has(path));
  const warnings = [
    ...(isForeign
      ? [
          'The backup is from another Kubernetes cluster, whose API versions, Service addresses and nodes may not fit this one.',
        ]
      : []),
    ...draft.warnings,
    ...versionCautions(written, present.versionsInUse),
    ...cautionsOf(created, past, present.objects),
    ...newcomersOf(past, present.objects, namespace),
  ];
  const steps = stepsOf(draft.values, fates, past, present.objects);
  const { omissions, recreated, losses } = draft;
  return { steps, omissions, recreated, losses, warnings };
}

class Draft {
  /** The value to write for each object of the past. */
  readonly values = new Map<KubeObject, string>();
  readonly omissions: Omission[] = [];
  readonly recreated = new Map<string, number>();
  readonly losses: string[] = [];
  readonly warnings: string[] = [];

  omit(object: KubeObject, reason: string): void {
    this.omissions.push({ path: object.path, label: labelOf(object), reason });
  }
}

/** The namespace controller would delete every restored object again. */
function checkPresent(present: State, namespace: string): void {
  const object = present.get(`${NAMESPACES}/${namespace}`);
  if (object === undefined) return;
  if (object.body === undefined) throw unreadable(object);
  if (!isBeingDeleted(object)) return;
  const rest = [...present.values()].filter((each) => each.namespace === namespace).map(labelOf);
  const holds = rest.length === 0 ? '' : ` It still holds ${listOf(rest)}.`;
  throw new Refusal(
    `the namespace ${namespace} is still terminating, so Kubernetes would delete the restored objects.${holds} Run this command again when the namespace is gone`,
  );
}

/** A mistyped exclusion must not restore what the user wanted to leave out. */
function checkExclusions(objects: readonly KubeObject[], exclusions: readonly string[]): void {
  for (const exclusion of exclusions) {
    const matches = objects.filter((object) => isExcludedBy(exclusion, object));
    if (matches.length === 0) {
      throw new Refusal(
        `--exclude ${exclusion} matches no object. Give a kind such as Job, or one object such as Job/migrate`,
      );
    }
    if (matches.some(({ resource }) => resource === NAMESPACES)) {
      throw new Refusal('--exclude cannot leave out the namespace itself');
    }
  }
}

function planExisting(
  draft: Draft,
  past: KubeObject,
  present: KubeObject,
  cluster: State,
  overwrites: boolean,
): void {
  switch (differenceOf(past, present)) {
    case 'none':
      return;
    case 'terminating':
      // A restored StatefulSet would create an empty claim as soon as this one is gone.
      if (past.resource === CLAIMS) {
        throw new Refusal(
          `${labelOf(past)} is still being deleted. Run this command again when it is gone`,
        );
      }
      draft.omit(past, 'it is being deleted. Run this command again when it is gone');
      return;
    case 'unknown':
      draft.omit(past, 'it exists, and has been written since. It cannot be read, so it is kept');
      return;
    case 'replaced': {
      const { reason, loss, warnings = [] } = replacementOf(past, present, cluster);
      draft.omit(past, reason);
      if (loss !== undefined) draft.losses.push(loss);
      draft.warnings.push(...warnings);
      return;
    }
    case 'changed':
      if (
        !canOverwrite(present) ||
        isBeingDeleted(past) ||
        staleEndpoints(past, cluster).length > 0
      ) {
        draft.omit(past, 'it has changed since, and only kubectl can change it back safely');
      } else if (overwrites) draft.values.set(past, overwritten(past, present));
      else draft.omit(past, 'it has changed since. --overwrite gives it its old content');
  }
}

function newcomersOf(past: State, present: State, namespace: string): readonly string[] {
  const labels = [...present.values()]
    .filter((object) => object.namespace === namespace && !past.has(object.path))
    .filter((object) => !isRecreated(object) && serviceOf(object, present) === undefined)
    .map(labelOf);
  return labels.length === 0
    ? []
    : [`These objects were created since, and are kept: ${listOf(labels)}.`];
}

function stepsOf(
  values: ReadonlyMap<KubeObject, string>,
  fates: Fates,
  past: State,
  present: State,
): readonly ObjectStep[] {
  const positions = inOrder([...values.keys()], past, (object) => {
    const fate = fates.of(object);
    return fate.type === 'create' ? fate.after : [];
  });
  const services = [...values.keys()].filter(({ resource }) => resource === SERVICES);
  const allocations = ALLOCATION_PATHS.flatMap((path): ObjectStep[] => {
    const bitmap = present.get(path);
    const value = bitmap && withAllocations(bitmap, services);
    if (bitmap === undefined || value === undefined) return [];
    return [
      { action: 'allocate', path, label: labelOf(bitmap), value, present: bitmap, waits: false },
    ];
  });
  // The allocations come first, so that no Service is written if one of its ports was given away after the plan was made.
  return [
    ...allocations,
    ...positions.map(({ object, waits }): ObjectStep => {
      const { path } = object;
      const existing = present.get(path);
      const action = existing === undefined ? 'create' : 'overwrite';
      return {
        action,
        path,
        label: labelOf(object),
        value: values.get(object) ?? '',
        present: existing,
        waits,
      };
    }),
  ];
}
