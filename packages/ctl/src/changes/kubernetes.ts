/**
 * Recognizes the keys that Kubernetes stores. Kubernetes resumes a watch after the last revision that it has seen, so it can miss all but
 * the first object of a revision. No write of ours may therefore change two objects in one revision.
 */
import type { Bytes, Step } from './store.js';

/** The default of the apiserver's `--etcd-prefix`, with the slash that follows it in every key. */
export const KUBERNETES_PREFIX: Bytes = '/registry/';

/** A value of a built-in kind, or an encrypted or compressed one. Other custom resources are plain JSON, so only their keys identify them. */
const isKubernetesValue = (value: Bytes = ''): boolean =>
  value.startsWith('k8s\0') || value.startsWith('k8s:enc:') || value.startsWith('\0k8s');

/** Turns a value of the apiserver's `--etcd-prefix` into the prefix of its keys. For `none` it returns '', which matches no key. */
export function kubernetesPrefixOf(text: Bytes): Bytes {
  return text === 'none' ? '' : `/${text}/`.replace(/\/+/g, '/');
}

/** The values count too, so that a user who forgets to name an unusual prefix is still protected for the built-in kinds. */
export function isKubernetesStep({ key, before, after }: Step, prefix: Bytes): boolean {
  if (prefix === '') return false;
  return (
    key.startsWith(prefix) || isKubernetesValue(before?.value) || isKubernetesValue(after?.value)
  );
}

/** Returns how many of the first steps may share a revision. */
export function stepsOfOneRevision(steps: readonly Step[], prefix: Bytes): number {
  let objects = 0;
  const second = steps.findIndex((step) => isKubernetesStep(step, prefix) && ++objects > 1);
  return second < 0 ? steps.length : second;
}

/** Whether the steps change several objects of Kubernetes, and so must not be written atomically. */
export const needsSeveralRevisions = (steps: readonly Step[], prefix: Bytes): boolean =>
  stepsOfOneRevision(steps, prefix) < steps.length;
