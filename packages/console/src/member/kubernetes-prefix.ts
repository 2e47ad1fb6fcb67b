/** The prefix below which the console writes each key in a revision of its own, as Kubernetes needs it. */
import { KUBERNETES_PREFIX, kubernetesPrefixOf, type Bytes } from '@kv/ctl/browser';
import { fromBytes } from '../data/bytes.js';

/** `?kubernetes-prefix=` in the page's address names another prefix than the default, or `none`. */
export function kubernetesPrefix(): Bytes {
  const text = new URLSearchParams(location.search).get('kubernetes-prefix') ?? '';
  if (text === '') return KUBERNETES_PREFIX;
  return kubernetesPrefixOf(fromBytes(new TextEncoder().encode(text)));
}
