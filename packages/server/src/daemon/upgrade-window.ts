/**
 * Keeps a member from starting beside a peer that is too old. The flags name the peers before any file is opened, but they may be
 * outdated. So the peers that only the store knows are asked once it is open, still before the member takes part in Raft.
 */
import type { MemberConfig, PeerApi } from '@kv/member';
import { findTooOld, refuseTooOld, type TooOldPeer } from '../preflight/peer-releases.js';
import type { Network } from '../preflight/survey.js';
import { StartError } from './start-error.js';

export class UpgradeWindow {
  readonly #network: Network;
  /** Each URL is asked once, so that a peer which is cut off delays the start only once. */
  readonly #asked = new Set<string>();
  readonly #tooOld: TooOldPeer[] = [];

  constructor(network: Network) {
    this.#network = network;
  }

  /** Another cluster may have taken an address of `--initial-cluster` since the founding, so a peer counts only if it lists this member. */
  async checkConfigured({
    initialCluster,
    initialAdvertisePeerUrls: own,
  }: Pick<MemberConfig, 'initialCluster' | 'initialAdvertisePeerUrls'>): Promise<void> {
    const urls = initialCluster.flatMap(({ peerUrls }) => peerUrls);
    await this.#check(
      urls.filter((url) => !own.includes(url)),
      ({ listedUrls }) => own.some((url) => listedUrls.includes(url)),
    );
  }

  async checkStored(api: Pick<PeerApi, 'clusterId' | 'members'>, ownId: bigint): Promise<void> {
    const urls = api.members().flatMap(({ id, peerUrls }) => (id === ownId ? [] : peerUrls));
    await this.#check(urls, ({ clusterId }) => clusterId === api.clusterId);
  }

  async #check(urls: readonly string[], isOfCluster: (peer: TooOldPeer) => boolean): Promise<void> {
    const unasked = urls.filter((url) => !this.#asked.has(url));
    for (const url of unasked) this.#asked.add(url);
    this.#tooOld.push(...(await findTooOld(unasked, this.#network)));
    const [refusal] = refuseTooOld(this.#tooOld.filter(isOfCluster));
    if (refusal !== undefined)
      throw new StartError('failed to start', refusal.cause, { hint: refusal.remedy ?? '' });
  }
}
