/** Finds the programs of Kubernetes: in the PATH, or else where `.ci/prepare` installs them. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { root } from '../reference.js';

const PROGRAMS = [
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubectl',
] as const;
type KubernetesProgram = (typeof PROGRAMS)[number];

export const NO_KUBERNETES: string = `the PATH lacks one of ${PROGRAMS.join(', ')}`;

function find(name: KubernetesProgram): string | undefined {
  const path = process.env['PATH'] ?? '';
  const folders = [...path.split(delimiter), join(root, '.toolchain', 'kubernetes', 'bin')];
  return folders.map((folder) => join(folder, name)).find((file) => existsSync(file));
}

/** Whether all the programs of a control plane are installed. */
export function hasKubernetes(): boolean {
  return PROGRAMS.every((name) => find(name) !== undefined);
}

export function kubernetesProgram(name: KubernetesProgram): string {
  const file = find(name);
  if (file === undefined) throw new Error(`${name} is not in the PATH`);
  return file;
}
