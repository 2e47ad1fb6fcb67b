/** The worst case for compression: objects of realistic sizes whose replicas and versions have nothing in common but field names. */
import type { ClusterSize, KubeObject, ObjectSource } from './objects.js';
import type { Random } from './random.js';
import { PREFIXES } from './resources.js';
import type { Resource } from './resources.js';
import { VALUE_BYTES_MAX, fillValue } from './values.js';

const VALUE_BYTES = { lease: 500, node: 6000, podMin: 4000, event: 700 };
const NAMESPACES = 100;

class RandomObject implements KubeObject {
  readonly resource: Resource;
  readonly key: string;
  readonly valueBytes: number;
  readonly isStarting = false;
  modRevision = 0;
  readonly #random: Random;

  constructor(resource: Resource, name: string, valueBytes: number, random: Random) {
    this.resource = resource;
    this.key = PREFIXES[resource] + name;
    this.valueBytes = valueBytes;
    this.#random = random;
  }

  advance(): void {
    // Every version has the same size, and `fill` never repeats itself.
  }

  fill(value: Buffer): void {
    fillValue(value, this.#random);
  }
}

export class RandomObjects implements ObjectSource {
  readonly #size: ClusterSize;
  readonly #random: Random;
  #names = 0;

  constructor(size: ClusterSize, random: Random) {
    this.#size = size;
    this.#random = random;
  }

  population(): KubeObject[] {
    const nodes = Array.from({ length: this.#size.nodes }, (_, number) => {
      const name = `node-${String(number).padStart(6, '0')}`;
      return [
        new RandomObject('nodes', name, VALUE_BYTES.node, this.#random),
        new RandomObject('leases', `kube-node-lease/${name}`, VALUE_BYTES.lease, this.#random),
      ];
    });
    return [...nodes.flat(), ...Array.from({ length: this.#size.pods }, () => this.newPod())];
  }

  newPod(): KubeObject {
    const { podMin } = VALUE_BYTES;
    return this.#named('pods', podMin + this.#random.below(VALUE_BYTES_MAX - podMin + 1));
  }

  newEvent(): KubeObject {
    return this.#named('events', VALUE_BYTES.event);
  }

  /** The random part scatters new keys over the key space, and the counter makes them unique. */
  #named(resource: Resource, valueBytes: number): KubeObject {
    const namespace = `namespace-${this.#random.below(NAMESPACES)}`;
    const hash = (this.#random.word() >>> 0).toString(16);
    const name = `${namespace}/deployment-${hash}-${(this.#names++).toString(36)}`;
    return new RandomObject(resource, name, valueBytes, this.#random);
  }
}
