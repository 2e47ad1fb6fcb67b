/**
 * Builds the description that this member sends to its peers: its ids, its peer URLs and the features that it supports.
 */
import type { LocalMember } from '../ports/peer-transport.js';
import type { MemberConfig } from '../ports/member-config.js';
import { featuresUpTo } from '../requests/features.js';
import type { Storage } from './storage.js';

export function localMemberOf({ identity, store }: Storage, config: MemberConfig): LocalMember {
  return {
    ...identity,
    peerUrls: config.initialAdvertisePeerUrls,
    features: featuresUpTo(store.newestFormat),
  };
}
