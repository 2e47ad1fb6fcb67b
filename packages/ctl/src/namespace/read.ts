/** Reads from a cluster what the planner needs, at one fixed revision. */
import { decompressed } from '../decompress.js';
import { decode } from '../kubernetes/index.js';
import { scan } from '../changes/scan.js';
import { keyAfter, spanOfPrefix, type Store } from '../changes/store.js';
import { hasCode } from '../rpc-store.js';
import { ALLOCATION_PATHS, clusterIpsOf } from './addresses.js';
import type { ReadState } from './deletion-run.js';
import { keyNameOf } from './encryption.js';
import { podPathsOf } from './endpoints.js';
import {
  encryptionKeyOf,
  isBeingDeleted,
  objectOf,
  type KubeObject,
  type State,
} from './objects.js';
import { isOutside, OPENSHIFT_PREFIX } from './outside.js';
import { groupOf, OwnerIndex, ownersOf } from './owners.js';
import {
  CLAIMS,
  definitionPathOf,
  isCustom,
  isTransient,
  NAMESPACES,
  placeOf,
  resourceOf,
  SERVICES,
  SYSTEM_NAMESPACE_PATH,
  VOLUMES,
} from './paths.js';
import type { Present } from './plan.js';
import { volumeNameOf } from './volumes.js';

/** The keys of one API server. `prefix` ends with a slash. */
export interface Registry {
  readonly store: Store;
  readonly prefix: string;
}

const READS_AT_A_TIME = 32;

async function inGroups<T>(items: Iterable<T>, work: (item: T) => Promise<void>): Promise<void> {
  const all = [...items];
  for (let from = 0; from < all.length; from += READS_AT_A_TIME) {
    await Promise.all(all.slice(from, from + READS_AT_A_TIME).map(work));
  }
}

class Reader {
  readonly #objects = new Map<string, KubeObject>();
  readonly #store: Store;
  readonly #prefix: string;
  readonly #revision: bigint;

  constructor({ store, prefix }: Registry, revision: bigint) {
    this.#store = store;
    this.#prefix = prefix;
    this.#revision = revision;
  }

  /** What was read so far, in key order, so that a plan does not depend on the order of the responses. */
  state(): State {
    return new Map([...this.#objects].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Reads the first key of each resource and skips the others, because a large cluster has millions. */
  async resources(accepts: (firstKey: string) => boolean = () => true): Promise<readonly string[]> {
    const resources: string[] = [];
    const { end } = spanOfPrefix(this.#prefix);
    for (let start: string | undefined = this.#prefix; start !== undefined;) {
      const { pairs } = await this.#store.page({ start, end }, this.#revision, 1, true);
      const key: string | undefined = pairs[0]?.key;
      if (key === undefined) break;
      const resource = resourceOf(key.slice(this.#prefix.length));
      if (resource !== undefined && accepts(key)) resources.push(resource);
      start =
        resource === undefined ? keyAfter(key) : spanOfPrefix(`${this.#prefix}${resource}/`).end;
    }
    return resources;
  }

  async readNamespace(namespace: string, resources: readonly string[]): Promise<void> {
    await this.readEach([`${NAMESPACES}/${namespace}`, SYSTEM_NAMESPACE_PATH]);
    const lasting = resources.filter((resource) => !isTransient(resource));
    await inGroups(lasting, (resource) => this.readFolder(`${resource}/${namespace}`));
  }

  async readFolder(folder: string): Promise<void> {
    for await (const { key, value, modRevision } of this.#scan(folder))
      this.#add(key, value, modRevision);
  }

  /** Returns the keys in these folders with their mod revisions, without reading a value. */
  async list(folders: readonly string[]): Promise<ReadonlyMap<string, bigint>> {
    const keys = new Map<string, bigint>();
    await inGroups(folders, async (folder) => {
      for await (const { key, modRevision } of this.#scan(folder, true)) keys.set(key, modRevision);
    });
    return new Map([...keys].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  readEach(paths: Iterable<string>): Promise<void> {
    return inGroups(new Set(paths), async (path) => {
      const pair = await this.#store.get(this.#prefix + path, this.#revision);
      if (pair !== undefined) this.#add(pair.key, pair.value, pair.modRevision);
    });
  }

  /** Finds out how the API server stores these objects' resources. It stops once it has seen their keys, which usually takes one page. */
  async sample(objects: Iterable<KubeObject>): Promise<Omit<Present, 'objects'>> {
    const wanted = new Map<string, Set<string>>();
    for (const object of objects) {
      wanted.set(
        object.resource,
        (wanted.get(object.resource) ?? new Set<string>()).add(keyNameOf(object)),
      );
    }
    const keysInUse = new Map<string, Set<string>>();
    const versionsInUse = new Map<string, string | undefined>();
    await inGroups(wanted, async ([resource, missing]) => {
      const seen = new Set<string>();
      keysInUse.set(resource, seen);
      for await (const { value } of this.#scan(resource)) {
        if (seen.size === 0)
          versionsInUse.set(resource, decode(decompressed(value))?.object?.apiVersion);
        const name = keyNameOf({ encryptionKey: encryptionKeyOf(value) });
        seen.add(name);
        missing.delete(name);
        if (missing.size === 0) return;
      }
    });
    return { keysInUse, versionsInUse };
  }

  #scan(folder: string, keysOnly = false): ReturnType<typeof scan> {
    return scan(this.#store, spanOfPrefix(`${this.#prefix}${folder}/`), this.#revision, keysOnly);
  }

  #add(key: string, value: string, modRevision: bigint): void {
    const object = objectOf(key.slice(this.#prefix.length), value, modRevision);
    if (object !== undefined) this.#objects.set(object.path, object);
  }
}

export async function readPast(
  registry: Registry,
  namespace: string,
  revision: bigint,
): Promise<State> {
  const reader = new Reader(registry, revision);
  await reader.readNamespace(namespace, await reader.resources());
  return reader.state();
}

export async function readPresent(
  registry: Registry,
  namespace: string,
  revision: bigint,
  past: State,
): Promise<Present> {
  const reader = new Reader(registry, revision);
  const resources = await reader.resources();
  await reader.readNamespace(namespace, resources);
  const objects = [...past.values()];
  const services = objects.filter(({ resource }) => resource === SERVICES);
  if (services.length > 0) await reader.readFolder(SERVICES);
  await reader.readEach([
    ...ALLOCATION_PATHS,
    ...services.flatMap(clusterIpsOf).map((ip) => `ipaddresses/${ip}`),
    ...objects
      .filter(({ resource }) => resource === CLAIMS)
      .map((claim) => `${VOLUMES}/${volumeNameOf(claim)}`),
    ...objects
      .filter(({ resource }) => isCustom(resource))
      .map(({ resource }) => definitionPathOf(resource)),
    ...objects.flatMap(podPathsOf).filter((path) => !path.startsWith(`pods/${namespace}/`)),
    ...outsideOwnerPaths(objects, resources),
  ]);
  return { objects: reader.state(), ...(await reader.sample(objects)) };
}

/** The paths that a cluster-scoped owner may have. A reference names a kind, not a resource, so each resource of its group is tried. */
function outsideOwnerPaths(
  objects: readonly KubeObject[],
  resources: readonly string[],
): readonly string[] {
  const inside = new OwnerIndex(objects);
  const outside = objects.flatMap(ownersOf).filter((owner) => inside.find(owner) === undefined);
  return [...new Map(outside.map((owner) => [owner.uid, owner])).values()].flatMap(
    ({ apiVersion, name = '' }) =>
      resources
        .filter((resource) => !isCustom(resource) || resource.startsWith(`${groupOf(apiVersion)}/`))
        .map((resource) => `${resource}/${name}`),
  );
}

/**
 * If the namespace was being deleted at `revision`, this returns the last revision before that began. The API server marks the Namespace
 * object before anything in it is deleted.
 */
export async function revisionBeforeDeletion(
  { store, prefix }: Registry,
  namespace: string,
  revision: bigint,
): Promise<bigint | undefined> {
  const path = `${NAMESPACES}/${namespace}`;
  for (let at = revision; at > 0n;) {
    const pair = await store.get(prefix + path, at);
    const object = pair && objectOf(path, pair.value, pair.modRevision);
    if (object === undefined) return undefined;
    if (!isBeingDeleted(object)) return at === revision ? undefined : at;
    at = object.modRevision - 1n;
  }
  return undefined;
}

function unlessCompacted(error: unknown): undefined {
  if (hasCode(error, 'compacted')) return undefined;
  throw error;
}

/** Reads the states of the namespace that exists at `end`. Each version of an object is fetched only once. */
export async function statesUpTo(
  registry: Registry,
  namespace: string,
  end: bigint,
): Promise<ReadState> {
  const { store, prefix } = registry;
  // An earlier restore has reused the UIDs, so only a gap in the key's history separates the namespace from its predecessor.
  let start = end + 1n;
  while (start > 1n) {
    const pair = await store
      .get(`${prefix}${NAMESPACES}/${namespace}`, start - 1n)
      .catch(unlessCompacted);
    if (pair === undefined) break;
    start = pair.modRevision;
  }
  const versions = new Map<string, KubeObject | undefined>();
  const read = async (revision: bigint): Promise<State> => {
    const reader = new Reader(registry, revision);
    const resources = await reader.resources(
      (key) => placeOf(key.slice(prefix.length))?.namespace !== undefined,
    );
    const lasting = resources.filter((resource) => !isTransient(resource));
    const listed = [...(await reader.list(lasting.map((resource) => `${resource}/${namespace}`)))];
    await inGroups(
      listed.filter((version) => !versions.has(version.join())),
      async (version) => {
        const pair = await store.get(version[0], revision);
        versions.set(
          version.join(),
          pair && objectOf(pair.key.slice(prefix.length), pair.value, pair.modRevision),
        );
      },
    );
    const objects = listed.flatMap((version) => versions.get(version.join()) ?? []);
    return new Map(objects.map((object) => [object.path, object]));
  };
  return async (revision) => (revision < start ? undefined : read(revision).catch(unlessCompacted));
}

/** Lists the keys for which `isOutside` holds. `isComplete` is false if the user may not read those of OpenShift. */
export async function listOutside(
  { store, prefix }: Registry,
  namespace: string,
  revision: bigint,
): Promise<{ readonly keys: ReadonlySet<string>; readonly isComplete: boolean }> {
  const own = new Reader({ store, prefix }, revision);
  const scoped = await own.list(await own.resources((key) => isOutside(key, prefix, namespace)));
  try {
    const openShift = new Reader({ store, prefix: OPENSHIFT_PREFIX }, revision);
    const folders = (await openShift.resources()).map((resource) => `${resource}/${namespace}`);
    return {
      keys: new Set([...scoped.keys(), ...(await openShift.list(folders)).keys()]),
      isComplete: true,
    };
  } catch (error) {
    if (!hasCode(error, 'permissionDenied')) throw error;
    return { keys: new Set(scoped.keys()), isComplete: false };
  }
}

/** Reads the keys outside the namespace that existed at `revision`, and are not among the `present` ones. */
export async function readGone(
  registry: Registry,
  namespace: string,
  revision: bigint,
  present: ReadonlySet<string>,
): Promise<ReadonlyMap<string, string>> {
  const { keys } = await listOutside(registry, namespace, revision);
  const gone = new Map<string, string>();
  await inGroups(
    [...keys].filter((key) => !present.has(key)),
    async (key) => {
      gone.set(key, (await registry.store.get(key, revision))?.value ?? '');
    },
  );
  return gone;
}
