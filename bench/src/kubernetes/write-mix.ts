/** Chooses the next write of a Kubernetes cluster. No object has two writes in flight, so every transaction must succeed. */
import { mixedForms } from './mixed-values.js';
import type { KubeObject, ObjectSource } from './objects.js';
import { RandomObjects } from './random-objects.js';
import { Random } from './random.js';
import { RealObjects } from './real-objects.js';
import type { Resource } from './resources.js';
import { randomForms } from './values.js';

/** `real` objects were recorded from kube-apiserver. The others are generated, and are unlike the store's dictionary. */
export type Values = 'real' | 'random' | 'mixed';

const FORMS = { random: randomForms, mixed: mixedForms };

export interface Write {
  readonly object: KubeObject;
  readonly isDelete: boolean;
}

/** The most writes that may be in flight at once. */
export const IN_FLIGHT_MAX = 300;

/** The weights of the resources among the writes. */
const WEIGHTS = { leases: 450, nodes: 15, pods: 310, events: 220 };
const WEIGHT_SUM = WEIGHTS.leases + WEIGHTS.nodes + WEIGHTS.pods + WEIGHTS.events;
/** Kubernetes' published limits are 150,000 pods on 5,000 nodes. */
const PODS_PER_NODE = 30;

/** A small cluster has more nodes than its pods need, so that an idle node exists even if all writes in flight are for nodes. */
export const nodesFor = (pods: number): number =>
  Math.max(IN_FLIGHT_MAX, Math.ceil(pods / PODS_PER_NODE));

type Pool = Exclude<Resource, 'events'> | 'starting';

export class WriteMix {
  /** The number of writes at the start that create the cluster's objects. They must finish before any other. */
  readonly initialWrites: number;
  readonly #random: Random;
  readonly #source: ObjectSource;
  /** The objects that the initial writes have yet to create, the next one last. */
  readonly #unborn: KubeObject[];
  /** The objects that exist and have no write in flight. Events are never written again. */
  readonly #idle: Record<Pool, KubeObject[]> = { leases: [], nodes: [], pods: [], starting: [] };
  #createsNext = true;

  /** `pods` is greater than `IN_FLIGHT_MAX`. */
  constructor(pods: number, seed: number, values: Values) {
    this.#random = new Random(seed);
    const size = { pods, nodes: nodesFor(pods) };
    this.#source =
      values === 'real'
        ? new RealObjects(size, this.#random)
        : new RandomObjects(size, this.#random, FORMS[values](this.#random));
    this.#unborn = this.#source.population().reverse();
    this.initialWrites = this.#unborn.length;
  }

  next(): Write {
    const unborn = this.#unborn.pop();
    if (unborn !== undefined) return { object: unborn, isDelete: false };
    let draw = this.#random.below(WEIGHT_SUM);
    if ((draw -= WEIGHTS.leases) < 0) return this.#update('leases');
    if ((draw -= WEIGHTS.nodes) < 0) return this.#update('nodes');
    if (draw < WEIGHTS.pods) return this.#podWrite();
    return { object: this.#source.newEvent(), isDelete: false };
  }

  /** Makes the object of an acknowledged write available again. */
  finish({ object, isDelete }: Write, revision: number): void {
    object.modRevision = revision;
    const { resource, isStarting } = object;
    if (isDelete || resource === undefined || resource === 'events') return;
    this.#idle[isStarting ? 'starting' : resource].push(object);
  }

  /**
   * A pod is updated four times in its life, on average. Pods that are starting come first, and the other updates hit any pod. Creations and
   * deletions alternate, so the number of pods stays constant.
   */
  #podWrite(): Write {
    if (this.#random.below(3) > 0) {
      return this.#update(this.#idle.starting.length > 0 ? 'starting' : 'pods');
    }
    const isDelete = !this.#createsNext;
    this.#createsNext = isDelete;
    return { object: isDelete ? this.#take('pods') : this.#source.newPod(), isDelete };
  }

  #update(pool: Pool): Write {
    const object = this.#take(pool);
    object.advance();
    return { object, isDelete: false };
  }

  #take(pool: Pool): KubeObject {
    const idle = this.#idle[pool];
    const at = this.#random.below(idle.length);
    const [taken, last] = [idle[at], idle.pop()];
    if (taken === undefined || last === undefined) throw new Error(`no ${pool} are idle`);
    if (at < idle.length) idle[at] = last;
    return taken;
  }
}
