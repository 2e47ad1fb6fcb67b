/** Measures how much objects have in common, so that generated objects can be compared with the recorded ones. */
import { constants, zstdCompressSync } from 'node:zlib';
import type { KubeObject } from '../kubernetes/objects.js';
import { Random } from '../kubernetes/random.js';
import { RealObjects, catalogOf } from '../kubernetes/real-objects.js';
import { PREFIXES } from '../kubernetes/resources.js';
import type { Resource } from '../kubernetes/resources.js';
import { applicationOf } from './fixture.js';
import type { Recorded } from './fixture.js';

const SIZE = { pods: 1500, nodes: 50 };
const EVENTS = 1000;
const OTHER_APPLICATIONS = 8;

/** A value, and the values that a store might compress it against. */
type Pair = readonly [value: Buffer, against: readonly Buffer[]];

interface Sample {
  /** The first ready version of each pod, for each application. */
  readonly applications: readonly (readonly Buffer[])[];
  /** The successive versions of each object. */
  readonly histories: Readonly<Record<Exclude<Resource, 'events'>, readonly (readonly Buffer[])[]>>;
  readonly events: readonly Buffer[];
}

const successive = (lists: readonly (readonly Buffer[])[]): Pair[] =>
  lists.flatMap((list) => list.slice(1).map((value, at): Pair => [value, list.slice(at, at + 1)]));

/** Returns the mean compressed size. */
function bytesOf(pairs: readonly Pair[]): number {
  const params = { [constants.ZSTD_c_compressionLevel]: 3 };
  const size = (values: readonly Buffer[]): number =>
    values.length === 0 ? 0 : zstdCompressSync(Buffer.concat(values), { params }).length;
  const sum = pairs.reduce(
    (bytes, [value, against]) => bytes + size([...against, value]) - size(against),
    0,
  );
  return sum / pairs.length;
}

function figuresOf({ applications, histories, events }: Sample): Record<string, number> {
  const firsts = applications.flatMap((pods) => pods.slice(0, 1));
  const after = (values: readonly Buffer[], count: number): Pair[] =>
    values.slice(count).map((value, at) => [value, values.slice(at, at + count)]);
  return {
    'a pod, plain': firsts.reduce((sum, pod) => sum + pod.length, 0) / firsts.length,
    'a pod, compressed alone': bytesOf(after(firsts, 0)),
    'a pod after pods of other applications': bytesOf(after(firsts, OTHER_APPLICATIONS)),
    'a pod after another replica': bytesOf(
      successive(applications.map((pods) => pods.slice(0, 2))),
    ),
    'a pod after its previous version': bytesOf(successive(histories.pods)),
    'a node after another node': bytesOf(
      after(
        histories.nodes.flatMap((all) => all.slice(0, 1)),
        1,
      ),
    ),
    'a node after its previous version': bytesOf(successive(histories.nodes)),
    'a lease after its previous version': bytesOf(successive(histories.leases)),
    'an event after the 20 before it': bytesOf(after(events.slice(0, EVENTS), 20)),
  };
}

function recordedSample(recorded: readonly Recorded[]): Sample {
  const versionsOf = (resource: Resource): Recorded[][] => {
    const all = recorded.filter(({ key }) => key.startsWith(PREFIXES[resource]));
    return [...Map.groupBy(all, ({ key }) => key).values()];
  };
  const valuesOf = (versions: readonly Recorded[]): Buffer[] => versions.map(({ value }) => value);
  const ready = versionsOf('pods').flatMap((versions) =>
    versions.filter(({ value }) => value.includes('containerd://')).slice(1, 2),
  );
  return {
    applications: [...Map.groupBy(ready, ({ key }) => applicationOf(key)).values()].map(valuesOf),
    histories: {
      pods: versionsOf('pods').map(valuesOf),
      nodes: versionsOf('nodes').map(valuesOf),
      leases: versionsOf('leases').map(valuesOf),
    },
    events: valuesOf(versionsOf('events').flat()),
  };
}

function generatedSample(recorded: readonly Recorded[]): Sample {
  const source = new RealObjects(SIZE, new Random(1), catalogOf(recorded));
  const valueOf = (object: KubeObject): Buffer => {
    const value = Buffer.alloc(object.valueBytes);
    object.fill(value);
    return value;
  };
  const versionsOf = (object: KubeObject): Buffer[] =>
    Array.from({ length: 5 }, () => {
      const value = valueOf(object);
      object.advance();
      return value;
    });
  const objects = Map.groupBy(source.population(), ({ resource }) => resource);
  const byApplication = Map.groupBy(objects.get('pods') ?? [], ({ key }) => applicationOf(key));
  return {
    applications: [...byApplication.values()].map((pods) => pods.map(valueOf)),
    histories: {
      pods: Array.from({ length: 200 }, () => versionsOf(source.newPod())),
      nodes: (objects.get('nodes') ?? []).map(versionsOf),
      leases: (objects.get('leases') ?? []).map(versionsOf),
    },
    events: Array.from({ length: EVENTS }, () => valueOf(source.newEvent())),
  };
}

export interface Likeness {
  readonly what: string;
  /** Mean sizes in bytes, after zstd at level 3. */
  readonly recorded: number;
  readonly generated: number;
}

export function likenessOf(recorded: readonly Recorded[]): Likeness[] {
  const generated = figuresOf(generatedSample(recorded));
  return Object.entries(figuresOf(recordedSample(recorded))).map(([what, bytes]) => ({
    what,
    recorded: bytes,
    generated: generated[what] ?? NaN,
  }));
}
