/**
 * Encryption at rest. A value is written back under the key that it had, so the API server can decrypt it as long as it has the encryption
 * key. If it does not, that one value makes every list of its resource fail, in all namespaces.
 */
import { labelOf, Refusal, type KubeObject, type State } from './objects.js';
import { SYSTEM_NAMESPACE_PATH } from './paths.js';

/** The API server's name for the provider that does not encrypt. */
const IDENTITY = 'identity';

export const keyNameOf = ({ encryptionKey }: Pick<KubeObject, 'encryptionKey'>): string =>
  encryptionKey ?? IDENTITY;

/** For each resource, names of encryption keys that its present objects use. */
export type KeysInUse = ReadonlyMap<string, ReadonlySet<string>>;

export function isAnotherCluster(past: State, present: State): boolean {
  const [then, now] = [past, present].map(
    (state) => state.get(SYSTEM_NAMESPACE_PATH)?.body?.metadata?.uid,
  );
  return then !== undefined && now !== undefined && then !== now;
}

/** The API server's configuration is not in the store, so the only evidence for a key is a present object that uses it. */
export function checkKeys(
  objects: readonly KubeObject[],
  inUse: KeysInUse,
  known: readonly string[],
  isForeign: boolean,
): void {
  for (const object of objects) {
    const key = keyNameOf(object);
    const used = inUse.get(object.resource) ?? new Set();
    if (known.includes(key)) continue;
    const isPlain = key === IDENTITY;
    // Two clusters can give one name to different keys.
    if (isPlain ? used.size === 0 || used.has(key) : used.has(key) && !isForeign) continue;
    const doubt = isPlain
      ? `is not encrypted, but every present ${object.kind} is`
      : `is encrypted with the key ${key}, which ${isForeign ? 'is from another cluster' : `no present ${object.kind} uses`}`;
    throw new Refusal(
      `${labelOf(object)} ${doubt}. If the API server cannot read it, listing that kind fails in all namespaces. Only if the EncryptionConfiguration of every API server has ${isPlain ? 'the provider identity' : 'that key'} for this resource, add --known-encryption-key=${key}`,
    );
  }
}
