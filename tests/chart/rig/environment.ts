/** Works out a container's variables and its command line, as the kubelet does each time that it starts the container. */
import type { KubeApiServer } from '@kv/harness/kubernetes';
import type { Image } from './images.js';
import { dataOf, type ContainerSpec, type Pod, type Variable } from './objects.js';

export type Variables = ReadonlyMap<string, string>;

/** Replaces `$(NAME)`. An unknown name stays as it is, and `$$` is a dollar sign. */
export const expanded = (text: string, variables: Variables): string =>
  text.replace(/\$\$|\$\(([^)]+)\)/g, (whole, name: string | undefined) =>
    name === undefined ? '$' : (variables.get(name) ?? whole),
  );

function fieldOf({ metadata, spec }: Pod, address: string, path: string): string {
  const [, kind, key = ''] = /^metadata\.(labels|annotations)\['(.*)'\]$/.exec(path) ?? [];
  if (kind === 'labels' || kind === 'annotations') return metadata[kind]?.[key] ?? '';
  const fields: Record<string, string> = {
    'metadata.name': metadata.name,
    'metadata.namespace': metadata.namespace,
    'metadata.uid': metadata.uid,
    'spec.nodeName': spec.nodeName,
    'status.podIP': address,
  };
  const value = fields[path];
  if (value === undefined) throw new Error(`the rig does not know the field ${path}`);
  return value;
}

/** Throws while a Secret or a ConfigMap, or a key in it, is missing. */
export async function variablesOf(
  api: KubeApiServer,
  pod: Pod,
  container: ContainerSpec,
  address: string,
): Promise<Variables> {
  const { namespace } = pod.metadata;
  const variables = new Map<string, string>();
  const valueOf = async ({ name, value, valueFrom }: Variable): Promise<string | undefined> => {
    if (valueFrom === undefined) return expanded(value ?? '', variables);
    const { fieldRef, secretKeyRef, configMapKeyRef } = valueFrom;
    if (fieldRef !== undefined) return fieldOf(pod, address, fieldRef.fieldPath);
    const reference = secretKeyRef ?? configMapKeyRef;
    if (reference === undefined) throw new Error(`the rig does not know the source of ${name}`);
    const kind = secretKeyRef === undefined ? 'configmaps' : 'secrets';
    const found = (await dataOf(api, namespace, kind, reference)).get(reference.key);
    if (found !== undefined || reference.optional === true) return found?.toString();
    throw new Error(`${kind}/${reference.name} has no key ${reference.key}`);
  };
  for (const { secretRef, configMapRef } of container.envFrom ?? []) {
    const kind = secretRef === undefined ? 'configmaps' : 'secrets';
    const data = await dataOf(api, namespace, kind, secretRef ?? configMapRef ?? { name: '' });
    for (const [name, value] of data) variables.set(name, value.toString());
  }
  for (const variable of container.env ?? []) {
    const value = await valueOf(variable);
    if (value !== undefined) variables.set(variable.name, value);
  }
  return variables;
}

export function commandOf(
  { command, args }: ContainerSpec,
  image: Image,
  variables: Variables,
): readonly string[] {
  const expand = (words: readonly string[] | undefined): readonly string[] | undefined =>
    words?.map((word) => expanded(word, variables));
  const defaultArgs = command === undefined ? image.command : [];
  return [...(expand(command) ?? image.entrypoint ?? []), ...(expand(args) ?? defaultArgs ?? [])];
}
