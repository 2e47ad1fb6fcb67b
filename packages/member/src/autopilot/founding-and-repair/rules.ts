/** The rules that both sides of a repair apply: who may take a member's place, and how much room a repair needs. */

/** The space that must remain for the WAL to grow. */
export const SPARE_BYTES: number = 128 * 1024 * 1024;

/** A store on RocksDB or LevelDB is built from the leader's copy, and so needs twice its size. */
export function roomFor(storeBytes: number): number {
  return 2 * storeBytes + SPARE_BYTES;
}

export function sharesUrl(a: readonly string[], b: readonly string[]): boolean {
  return a.some((url) => b.includes(url));
}

/** What identifies a member apart from its id. A part that is undefined or empty is unknown, and matches anything. */
export interface Claim {
  readonly name?: string | undefined;
  readonly peerUrls?: readonly string[] | undefined;
  /** The digest of the cluster's token. */
  readonly clusterToken?: string | undefined;
}

export const placeRules = {
  /** Returns why a process with these flags must not take this place in a cluster, or undefined if it may. */
  findMismatch(flags: Claim, place: Claim): string | undefined {
    const differ = (a = '', b = ''): boolean => a !== '' && b !== '' && a !== b;
    const [ownUrls, urls] = [flags, place].map(({ peerUrls }) => peerUrls?.toSorted().join());
    if (differ(flags.name, place.name)) {
      return `the member at this peer URL has the name "${place.name ?? ''}", not "${flags.name ?? ''}"`;
    }
    if (differ(ownUrls, urls)) return `the member at this peer URL has the peer URLs ${urls ?? ''}`;
    return differ(flags.clusterToken, place.clusterToken)
      ? 'that cluster was founded with another --initial-cluster-token'
      : undefined;
  },
};
