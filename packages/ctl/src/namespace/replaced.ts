/** What to tell the user about an object whose name a new object has taken, for example because the manifests were applied again. */
import { labelOf, listOf, type KubeObject, type State } from './objects.js';
import { CLAIMS, NAMESPACES } from './paths.js';
import { isVolumeWaiting, volumeNameOf } from './volumes.js';

const KEPT = 'a new object has its name, and is kept';
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

export interface Replacement {
  readonly reason: string;
  /** Set if a claim does not have its old data. */
  readonly loss?: string;
  readonly warnings?: readonly string[];
}

export function replacementOf(past: KubeObject, present: KubeObject, cluster: State): Replacement {
  // Deleting the new namespace would delete everything in it.
  if (past.resource === NAMESPACES)
    return { reason: KEPT, warnings: namespaceWarnings(past, present) };
  // A controller would create another default account at once.
  if (past.resource === 'serviceaccounts' && past.name === 'default') return { reason: KEPT };
  if (past.resource !== CLAIMS) {
    return {
      reason: `${KEPT}. If you need neither the new object nor its data, delete it with kubectl and run this command again`,
    };
  }
  const volume = volumeNameOf(past);
  if (volume === '' || volume === volumeNameOf(present)) return { reason: KEPT };
  const remedy = isVolumeWaiting(past, cluster)
    ? 'Deleting the new claim can erase its data, so first copy what you need from it. Then delete the workload that uses it, delete the claim, and run this command again.'
    : 'That volume is gone or no longer reserved for the old claim.';
  return {
    reason: KEPT,
    loss: `${labelOf(past)} was created again, and does not use its old volume ${volume}. ${remedy}`,
  };
}

/** Pod Security admission, network policies and webhooks select a namespace by its labels. */
function namespaceWarnings(past: KubeObject, present: KubeObject): readonly string[] {
  const lost = (field: 'labels' | 'annotations'): readonly (readonly [string, string])[] =>
    Object.entries(past.body?.metadata?.[field] ?? {}).filter(
      ([name, value]) => name !== LAST_APPLIED && present.body?.metadata?.[field]?.[name] !== value,
    );
  const labels = lost('labels').map(([name, value]) => `${name}=${value}`);
  const annotations = lost('annotations').map(([name]) => name);
  const warnings: string[] = [];
  if (labels.length > 0) {
    warnings.push(
      `${labelOf(past)} was created again without its old labels, on which Pod Security and network policies may depend. Set them before you confirm, with \`kubectl label --overwrite namespace ${past.name} ${labels.join(' ')}\`.`,
    );
  }
  if (annotations.length > 0) {
    warnings.push(
      `${labelOf(past)} was created again, and these annotations do not get their old values: ${listOf(annotations)}.`,
    );
  }
  return warnings;
}
