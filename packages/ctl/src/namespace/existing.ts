/** Objects of the past whose name is in use now: how they differ, and how `--overwrite` gives them their old content. */
import { isDeepStrictEqual } from 'node:util';
import { isBeingDeleted, withFields, type KubeObject } from './objects.js';
import { CLAIMS, SERVICES } from './paths.js';

export type Difference = 'none' | 'terminating' | 'replaced' | 'changed' | 'unknown';

/** Their specs record what has happened since, such as an allocated address, a larger volume or a chosen node. */
const NEVER_OVERWRITTEN: ReadonlySet<string> = new Set([
  SERVICES,
  CLAIMS,
  'pods',
  'jobs',
  'resourceclaims',
]);

/** The Deployment controller counts its ReplicaSets in this annotation. */
const ROLLOUT_COUNTER = 'deployment.kubernetes.io/revision';

/** What a user has written, without what the API server and the controllers maintain. */
function contentOf({ body }: KubeObject): unknown {
  const { labels = {}, annotations = {} } = body?.metadata ?? {};
  const metadata = { labels, annotations: { ...annotations, [ROLLOUT_COUNTER]: '' } };
  return { ...body, metadata, status: undefined };
}

export function differenceOf(past: KubeObject, present: KubeObject): Difference {
  if (past.value === present.value) return isBeingDeleted(present) ? 'terminating' : 'none';
  if (isBeingDeleted(present)) return 'terminating';
  if (past.body === undefined || present.body === undefined) return 'unknown';
  if (past.body.metadata?.uid !== present.body.metadata?.uid) return 'replaced';
  return isDeepStrictEqual(contentOf(past), contentOf(present)) ? 'none' : 'changed';
}

/** Kubelets stop watching an immutable Secret or ConfigMap, so they would not see the change. */
export const canOverwrite = (present: KubeObject): boolean =>
  !NEVER_OVERWRITTEN.has(present.resource) && present.body?.immutable !== true;

/** The old content as an update through the API server would store it: with the present status, finalizers and owners, and a new generation. */
export function overwritten(past: KubeObject, { body }: KubeObject): string {
  const { generation = 0, finalizers, ownerReferences } = body?.metadata ?? {};
  return withFields(past.value, [
    [['metadata', 'generation'], generation > 0 ? generation + 1 : undefined],
    [['metadata', 'finalizers'], finalizers],
    [['metadata', 'ownerReferences'], ownerReferences],
    ...(body?.status === undefined ? [] : [[['status'], body.status] as const]),
  ]);
}
