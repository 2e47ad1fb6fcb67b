/** The objects of the Kubernetes workload, and where their keys and values come from. */
import type { Resource } from './resources.js';

/** The object as an apiserver's cache has it. */
export interface KubeObject {
  /** Undefined for an object that is created once, and that no watcher and no list covers. */
  readonly resource: Resource | undefined;
  readonly key: string;
  /** The size of the current version. */
  readonly valueBytes: number;
  /** 0 until the object is created. */
  modRevision: number;
  /** Whether it is a new pod that needs more updates until it runs. */
  readonly isStarting: boolean;
  /** Goes on to the next version. */
  advance(): void;
  /** Writes the current version into a buffer of `valueBytes`. */
  fill(value: Buffer): void;
}

export interface ObjectSource {
  /** Returns everything that a cluster has at the start: its nodes, their leases, its running pods, and any other objects. */
  population(): KubeObject[];
  /** Returns a pod that has just been created. */
  newPod(): KubeObject;
  newEvent(): KubeObject;
}

export interface ClusterSize {
  readonly pods: number;
  readonly nodes: number;
}
