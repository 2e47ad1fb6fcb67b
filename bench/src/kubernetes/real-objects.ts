/** A cluster of any size, made from the objects that were recorded from a real kube-apiserver. */
import { applicationOf, readFixture } from '../recording/fixture.js';
import type { Recorded } from '../recording/fixture.js';
import { render, templatesOf } from '../recording/templates.js';
import type { Identity, Version } from '../recording/templates.js';
import { tokensOfValue, tokensOfText } from '../recording/tokens.js';
import type { ClusterSize, KubeObject, ObjectSource } from './objects.js';
import type { Random } from './random.js';
import { PREFIXES, RESOURCES } from './resources.js';
import type { Resource } from './resources.js';

/** The replicas of the deployments are drawn from this list. Most deployments are small, and the mean is 7. */
const REPLICAS = [1, 1, 1, 1, 1, 2, 2, 2, 2, 2, 3, 3, 3, 3, 5, 5, 8, 15, 30, 50];

/** The versions that an object goes through once, and those that its later updates go through again and again. */
interface Course {
  readonly start: readonly Version[];
  readonly cycle: readonly Version[];
}

interface RecordedApplication {
  readonly pods: readonly Course[];
  readonly events: readonly (readonly Version[])[];
  /** The Deployment, its ReplicaSet, its Service and so on. */
  readonly others: readonly Version[];
}

export interface Catalog {
  readonly applications: readonly RecordedApplication[];
  readonly nodes: readonly Course[];
  readonly leases: readonly Course[];
}

/**
 * A new pod is created, is reported as pending, and becomes ready, which is the first version of the cycle. The recording has more steps
 * in between, so successive versions differ no less than the recorded ones.
 */
function courseOfPod(versions: readonly Version[]): Course {
  const running = versions.findIndex(({ value }) => value.bytes.includes('containerd://'));
  const [created, pending, unready] = [versions[0], versions[running - 1], versions[running]];
  if (created === undefined || pending === undefined || unready === undefined) {
    throw new Error('a recorded pod never ran');
  }
  return { start: [created, pending], cycle: [...versions.slice(running + 1), unready] };
}

export function catalogOf(recorded: readonly Recorded[]): Catalog {
  const byResource = Map.groupBy(recorded, ({ key }) =>
    RESOURCES.find((resource) => key.startsWith(PREFIXES[resource])),
  );
  const nodeTokens = new Set(
    (byResource.get('nodes') ?? []).flatMap(({ key, value }) => {
      const addresses = tokensOfValue(value).filter(({ text }) => /^\d{3}\.\d{3}$/.test(text));
      return [...tokensOfText(key), ...addresses].map(({ text }) => text);
    }),
  );
  const historiesOf = (resource: Resource | undefined): ReturnType<typeof templatesOf> => {
    // The name of an event is that of its object, a dot and a number.
    const byObject = Map.groupBy(byResource.get(resource) ?? [], ({ key }) =>
      key.replace(/\.\w+$/, ''),
    );
    const isOfNode = resource === 'nodes' || resource === 'leases';
    const histories = [...byObject].map(([key, versions]) => ({
      application: isOfNode ? key : (applicationOf(key) ?? key),
      versions,
    }));
    return templatesOf(histories, nodeTokens);
  };
  const versionsBy = (
    resource: Resource | undefined,
  ): ((name: string) => (readonly Version[])[]) => {
    const grouped = Map.groupBy(historiesOf(resource), ({ application }) => application);
    return (name) => (grouped.get(name) ?? []).map(({ versions }) => versions);
  };
  const [podsOf, eventsOf, othersOf] = [
    versionsBy('pods'),
    versionsBy('events'),
    versionsBy(undefined),
  ];
  const names = new Set(
    (byResource.get('pods') ?? []).flatMap(({ key }) => applicationOf(key) ?? []),
  );
  const cycles = (resource: Resource): Course[] =>
    historiesOf(resource).map(({ versions }) => ({ start: [], cycle: versions }));
  return {
    applications: [...names].map((name) => ({
      pods: podsOf(name).map(courseOfPod),
      events: eventsOf(name),
      others: othersOf(name).flat(),
    })),
    nodes: cycles('nodes'),
    leases: cycles('leases'),
  };
}

let fixtureCatalog: Catalog | undefined;

class RealObject implements KubeObject {
  readonly resource: Resource | undefined;
  readonly key: string;
  modRevision = 0;
  readonly #course: Course;
  readonly #identity: { -readonly [scope in keyof Identity]: number };
  #step = 0;

  constructor(resource: Resource | undefined, course: Course, identity: Identity) {
    this.resource = resource;
    this.#course = course;
    this.#identity = { ...identity };
    const { key } = this.#version;
    this.key = render(key, identity, Buffer.allocUnsafe(key.bytes.length)).toString('latin1');
  }

  get valueBytes(): number {
    return this.#version.value.bytes.length;
  }

  get isStarting(): boolean {
    return this.#step < this.#course.start.length;
  }

  advance(): void {
    this.#step += 1;
    this.#identity.write += 1;
  }

  fill(value: Buffer): void {
    render(this.#version.value, this.#identity, value);
  }

  get #version(): Version {
    const { start, cycle } = this.#course;
    const version = start[this.#step] ?? cycle[(this.#step - start.length) % cycle.length];
    if (version === undefined) throw new Error('a recorded object has no version');
    return version;
  }
}

const onlyOnce = (version: Version): Course => ({ start: [], cycle: [version] });

/** A recorded application under other names. */
interface Deployment {
  readonly recorded: RecordedApplication;
  readonly application: number;
}

export class RealObjects implements ObjectSource {
  readonly #size: ClusterSize;
  readonly #random: Random;
  readonly #catalog: Catalog;
  readonly #keys = new Set<string>();
  readonly #nodes: number[] = [];
  /** Each deployment is listed once for each of its replicas, so that larger ones get more new pods and events. */
  readonly #deployments: Deployment[] = [];
  #events: RealObject[] = [];

  constructor(size: ClusterSize, random: Random, catalog?: Catalog) {
    this.#size = size;
    this.#random = random;
    this.#catalog = catalog ?? (fixtureCatalog ??= catalogOf(readFixture()));
  }

  population(): KubeObject[] {
    const objects: KubeObject[] = [];
    while (this.#nodes.length < this.#size.nodes) objects.push(...this.#newNode());
    const [pods, others]: [KubeObject[], KubeObject[]] = [[], []];
    while (pods.length < this.#size.pods) {
      const { deployment, companions } = this.#newDeployment();
      others.push(...companions);
      const replicas = Math.min(this.#random.pick(REPLICAS), this.#size.pods - pods.length);
      for (let n = 0; n < replicas; n += 1) {
        this.#deployments.push(deployment);
        const pod = this.#podOf(deployment);
        while (pod.isStarting) pod.advance();
        pods.push(pod);
      }
    }
    return [...objects, ...this.#shuffled([...pods, ...others])];
  }

  newPod(): KubeObject {
    return this.#podOf(this.#random.pick(this.#deployments));
  }

  /** The events about one object follow each other. */
  newEvent(): KubeObject {
    for (;;) {
      const event = this.#events.shift();
      if (event !== undefined) return event;
      const { recorded, application } = this.#random.pick(this.#deployments);
      this.#events = this.#withNewKeys(() => {
        const identity = this.#identityIn(application);
        return this.#random
          .pick(recorded.events)
          .map(
            (version, write) => new RealObject('events', onlyOnce(version), { ...identity, write }),
          );
      });
    }
  }

  #newNode(): RealObject[] {
    let node = 0;
    const objects = this.#withNewKeys(() => {
      node = this.#random.word();
      const identity = { application: node, node, object: this.#random.word(), write: 0 };
      return (['nodes', 'leases'] as const).map(
        (resource) =>
          new RealObject(resource, this.#random.pick(this.#catalog[resource]), identity),
      );
    });
    this.#nodes.push(node);
    return objects;
  }

  #newDeployment(): { deployment: Deployment; companions: RealObject[] } {
    const recorded = this.#random.pick(this.#catalog.applications);
    let application = 0;
    const companions = this.#withNewKeys(() => {
      application = this.#random.word();
      return recorded.others.map(
        (version) => new RealObject(undefined, onlyOnce(version), this.#identityIn(application)),
      );
    });
    return { deployment: { recorded, application }, companions };
  }

  #podOf({ recorded, application }: Deployment): RealObject {
    const [pod] = this.#withNewKeys((): [RealObject] => [
      new RealObject('pods', this.#random.pick(recorded.pods), this.#identityIn(application)),
    ]);
    return pod;
  }

  #identityIn(application: number): Identity {
    return {
      application,
      node: this.#random.pick(this.#nodes),
      object: this.#random.word(),
      write: 0,
    };
  }

  /** Random names can collide, as Kubernetes' own can. */
  #withNewKeys<T extends readonly RealObject[]>(make: () => T): T {
    for (;;) {
      const objects = make();
      const keys = new Set(objects.map(({ key }) => key));
      if (keys.size < objects.length || objects.some(({ key }) => this.#keys.has(key))) continue;
      for (const key of keys) this.#keys.add(key);
      return objects;
    }
  }

  /** In a real store, the replicas of a deployment were last written at different times, so they are not neighbors in the history. */
  #shuffled(objects: readonly KubeObject[]): KubeObject[] {
    return objects
      .map((object) => ({ object, rank: this.#random.word() }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ object }) => object);
  }
}
