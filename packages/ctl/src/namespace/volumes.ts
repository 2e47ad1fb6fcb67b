/** Whether a restored PersistentVolumeClaim gets its volume back. The volumes themselves are never written. */
import {
  isBeingDeleted,
  labelOf,
  Refusal,
  unreadable,
  type FieldChange,
  type KubeObject,
  type State,
} from './objects.js';
import { VOLUMES } from './paths.js';

const BIND_COMPLETED = 'pv.kubernetes.io/bind-completed';

export const volumeNameOf = ({ body }: KubeObject): string => body?.spec?.volumeName ?? '';

/** Whether the claim's volume still exists and names the claim. */
export function isVolumeWaiting(claim: KubeObject, present: State): boolean {
  const volume = present.get(`${VOLUMES}/${volumeNameOf(claim)}`);
  if (volume === undefined || isBeingDeleted(volume)) return false;
  return volume.body?.spec?.claimRef?.uid === claim.body?.metadata?.uid;
}

export interface Binding {
  /** What the claim needs in order to bind. */
  readonly changes?: readonly FieldChange[];
  /** Set if the claim will be in the phase `Lost`. */
  readonly warning?: string;
}

/**
 * A released volume still names the UID of its claim, so the volume controller binds the two again when the claim returns. A claim whose
 * volume is gone is restored too. Without it, a StatefulSet would create a new one and start on an empty volume, unnoticed.
 */
export function bindingOf(claim: KubeObject, present: State): Binding {
  const name = volumeNameOf(claim);
  if (name === '') return {};
  const lost = (why: string): Binding => ({
    warning: `${labelOf(claim)} will be Lost, because its volume ${name} ${why}. Pods that use the claim will not start.`,
  });
  const volume = present.get(`${VOLUMES}/${name}`);
  if (volume === undefined || isBeingDeleted(volume)) return lost('was deleted');
  if (volume.body === undefined) throw unreadable(volume, claim);
  const { claimRef, persistentVolumeReclaimPolicy: policy = 'Retain' } = volume.body.spec ?? {};
  if (claimRef === undefined) {
    return policy === 'Recycle'
      ? { warning: `The volume ${name} of ${labelOf(claim)} was recycled, so it is empty.` }
      : {};
  }
  const { uid = '', namespace = '', name: holder = '' } = claimRef;
  if (uid === '' && namespace === claim.namespace && holder === claim.name) {
    // The volume is reserved by name. The controller accepts that only for a claim that it has not bound before.
    return { changes: [[['metadata', 'annotations', BIND_COMPLETED], undefined]] };
  }
  if (uid !== claim.body?.metadata?.uid)
    return lost(`now belongs to the claim ${namespace}/${holder}`);
  if (policy === 'Retain') return {};
  const patch = `kubectl patch pv ${name} -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}'`;
  throw new Refusal(
    `the volume ${name} of ${labelOf(claim)} has the reclaim policy ${policy}, so its data can be erased at any moment. Keep it with \`${patch}\`, then run this command again`,
  );
}
