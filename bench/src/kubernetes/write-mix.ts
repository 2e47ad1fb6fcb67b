/** Chooses the next write of a Kubernetes cluster. No object has two writes in flight, so every transaction must succeed. */
import { Random } from './random.js';
import { PREFIXES } from './resources.js';
import type { Resource } from './resources.js';
import { VALUE_BYTES_MAX } from './values.js';

/** The object as an apiserver's cache has it. `modRevision` is 0 until it is created. */
export interface KubeObject {
  readonly resource: Resource;
  readonly key: string;
  readonly valueBytes: number;
  modRevision: number;
}

export interface Write {
  readonly object: KubeObject;
  readonly isDelete: boolean;
}

/** The most writes that may be in flight at once. */
export const IN_FLIGHT_MAX = 300;

/** The weights of the resources among the writes. */
const WEIGHTS = { leases: 450, nodes: 15, pods: 310, events: 220 };
const WEIGHT_SUM = WEIGHTS.leases + WEIGHTS.nodes + WEIGHTS.pods + WEIGHTS.events;
const VALUE_BYTES = { lease: 500, node: 6000, podMin: 4000, event: 700 };
/** Kubernetes' published limits are 150,000 pods on 5,000 nodes. */
const PODS_PER_NODE = 30;
const NAMESPACES = 100;

/** A small cluster has more nodes than its pods need, so that an idle node exists even if all writes in flight are for nodes. */
export const nodesFor = (pods: number): number =>
  Math.max(IN_FLIGHT_MAX, Math.ceil(pods / PODS_PER_NODE));

export class WriteMix {
  readonly #random: Random;
  readonly #pods: number;
  readonly #nodes: number;
  /** The objects that exist and have no write in flight. Events are never written again. */
  readonly #idle: Record<Exclude<Resource, 'events'>, KubeObject[]> = {
    leases: [],
    nodes: [],
    pods: [],
  };
  #loaded = 0;
  #names = 0;
  #createsNext = true;

  /** `pods` is greater than `IN_FLIGHT_MAX`. */
  constructor(pods: number, seed: number) {
    this.#random = new Random(seed);
    this.#pods = pods;
    this.#nodes = nodesFor(pods);
  }

  /** The number of writes at the start that create the nodes, their leases and the pods. They must finish before any other. */
  get initialWrites(): number {
    return 2 * this.#nodes + this.#pods;
  }

  next(): Write {
    if (this.#loaded < this.initialWrites) return { object: this.#initial(), isDelete: false };
    let draw = this.#random.below(WEIGHT_SUM);
    if ((draw -= WEIGHTS.leases) < 0) return { object: this.#take('leases'), isDelete: false };
    if ((draw -= WEIGHTS.nodes) < 0) return { object: this.#take('nodes'), isDelete: false };
    if (draw < WEIGHTS.pods) return this.#podWrite();
    return { object: this.#named('events', VALUE_BYTES.event), isDelete: false };
  }

  /** Makes the object of an acknowledged write available again. */
  finish({ object, isDelete }: Write, revision: number): void {
    object.modRevision = revision;
    if (!isDelete && object.resource !== 'events') this.#idle[object.resource].push(object);
  }

  #initial(): KubeObject {
    const number = this.#loaded++;
    if (number >= 2 * this.#nodes) return this.#newPod();
    const name = `node-${String(number >> 1).padStart(6, '0')}`;
    return number % 2 === 0
      ? newObject('nodes', name, VALUE_BYTES.node)
      : newObject('leases', `kube-node-lease/${name}`, VALUE_BYTES.lease);
  }

  /** A pod is updated four times in its life, on average. Creations and deletions alternate, so the number of pods stays constant. */
  #podWrite(): Write {
    if (this.#random.below(3) > 0) return { object: this.#take('pods'), isDelete: false };
    const isDelete = !this.#createsNext;
    this.#createsNext = isDelete;
    return { object: isDelete ? this.#take('pods') : this.#newPod(), isDelete };
  }

  #newPod(): KubeObject {
    const { podMin } = VALUE_BYTES;
    return this.#named('pods', podMin + this.#random.below(VALUE_BYTES_MAX - podMin + 1));
  }

  /** The random part scatters new keys over the key space, and the counter makes them unique. */
  #named(resource: Resource, valueBytes: number): KubeObject {
    const namespace = `namespace-${this.#random.below(NAMESPACES)}`;
    const hash = (this.#random.word() >>> 0).toString(16);
    const name = `${namespace}/deployment-${hash}-${(this.#names++).toString(36)}`;
    return newObject(resource, name, valueBytes);
  }

  #take(resource: Exclude<Resource, 'events'>): KubeObject {
    const idle = this.#idle[resource];
    const at = this.#random.below(idle.length);
    const [taken, last] = [idle[at], idle.pop()];
    if (taken === undefined || last === undefined) throw new Error(`no ${resource} are idle`);
    if (at < idle.length) idle[at] = last;
    return taken;
  }
}

function newObject(resource: Resource, name: string, valueBytes: number): KubeObject {
  return { resource, key: `${PREFIXES[resource]}${name}`, valueBytes, modRevision: 0 };
}
