/** Objects with random names and generated values. */
import type { ClusterSize, KubeObject, ObjectSource } from './objects.js';
import type { Random } from './random.js';
import { PREFIXES } from './resources.js';
import type { Resource } from './resources.js';
import type { ValueForm, ValueForms } from './values.js';

const NAMESPACES = 100;

class RandomObject implements KubeObject {
  readonly resource: Resource;
  readonly key: string;
  readonly valueBytes: number;
  readonly isStarting = false;
  modRevision = 0;
  readonly #form: ValueForm;

  constructor(resource: Resource, name: string, form: ValueForm) {
    this.resource = resource;
    this.key = PREFIXES[resource] + name;
    this.valueBytes = form.bytes;
    this.#form = form;
  }

  advance(): void {
    // Every version has the same size, and `fill` never repeats itself.
  }

  fill(value: Buffer): void {
    this.#form.fill(value);
  }
}

export class RandomObjects implements ObjectSource {
  readonly #size: ClusterSize;
  readonly #random: Random;
  readonly #forms: ValueForms;
  #names = 0;

  constructor(size: ClusterSize, random: Random, forms: ValueForms) {
    this.#forms = forms;
    this.#size = size;
    this.#random = random;
  }

  population(): KubeObject[] {
    const nodes = Array.from({ length: this.#size.nodes }, (_, number) => {
      const name = `node-${String(number).padStart(6, '0')}`;
      return [
        new RandomObject('nodes', name, this.#forms.nodes()),
        new RandomObject('leases', `kube-node-lease/${name}`, this.#forms.leases()),
      ];
    });
    return [...nodes.flat(), ...Array.from({ length: this.#size.pods }, () => this.newPod())];
  }

  newPod(): KubeObject {
    return this.#named('pods');
  }

  newEvent(): KubeObject {
    return this.#named('events');
  }

  /** The random part scatters new keys over the key space, and the counter makes them unique. */
  #named(resource: Resource): KubeObject {
    const form = this.#forms[resource]();
    const namespace = `namespace-${this.#random.below(NAMESPACES)}`;
    const hash = (this.#random.word() >>> 0).toString(16);
    const name = `${namespace}/deployment-${hash}-${(this.#names++).toString(36)}`;
    return new RandomObject(resource, name, form);
  }
}
