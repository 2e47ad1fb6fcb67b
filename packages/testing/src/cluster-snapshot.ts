/** The state of a whole cluster at one moment. */
import type { MemberName } from './options.js';
import type { MemberImage } from './test-member.js';

/**
 * The contents of all members' disks, from `TestCluster.snapshot`. It can be restored into the same cluster, or into
 * another with the same number of members.
 */
export class ClusterSnapshot {
  readonly members: readonly MemberName[];
  /** The disk contents of each member, in the order of `members`. */
  readonly images: readonly MemberImage[];

  constructor(members: readonly MemberName[], images: readonly MemberImage[]) {
    this.members = members;
    this.images = images;
  }
}
