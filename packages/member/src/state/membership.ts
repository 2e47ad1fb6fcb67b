/**
 * The cluster's membership as of the applied index: the current members, the ids of removed members, and the cluster
 * version.
 *
 * This is replicated state. Log entries change it, and it is stored in the same transaction as their other effects, in
 * etcd's buckets `members`, `members_removed` and `cluster`.
 */
import { fieldsOf, hexOf, textIn, textOf, utf8 } from '@kv/base';
import type { BucketName, BucketReader, BucketWriter } from '@kv/mvcc';
import type { ConfChange, ConfChangeType } from '@kv/raft';
import type { Row } from '@kv/snapshot';
import { assertNever } from '@kv/wire';
import { MemberError } from '../ports/errors.js';
import type { MemberId } from '../ports/ids.js';
import {
  memberFromJson,
  memberToJson,
  type MemberContext,
  type MemberRecord,
} from '../ports/member-record.js';

export interface Downgrade {
  readonly enabled: boolean;
  /** The version to downgrade to, such as `3.6.0`. Empty while no downgrade is enabled. */
  readonly targetVersion: string;
}

/**
 * The reason why a membership change is rejected when its entry is applied. A rejected change has no effect on any
 * member.
 */
export type MembershipProblem =
  | 'memberNotFound'
  | 'memberExists'
  | 'peerUrlExists'
  | 'notLearner'
  | 'tooManyLearners';

/** The members of a cluster, and the ids of those that it has removed. */
export interface Roster {
  readonly members: readonly MemberRecord[];
  readonly removed: readonly MemberId[];
}

export type ReadBuckets = (name: BucketName) => BucketReader;
export type WriteBuckets = (name: BucketName) => Pick<BucketWriter, 'put' | 'delete'>;

const CLUSTER_VERSION_KEY = utf8('clusterVersion');
const DOWNGRADE_KEY = utf8('downgrade');
const REMOVED = utf8('removed');
const NO_DOWNGRADE: Downgrade = { enabled: false, targetVersion: '' };

export class Membership {
  readonly #maxLearners: number;
  readonly #members = new Map<MemberId, MemberRecord>();
  readonly #removed = new Set<MemberId>();
  #latestRemoved: MemberId | undefined;
  #clusterVersion: string | undefined;
  #downgrade: Downgrade = NO_DOWNGRADE;
  /**
   * Whether any member is a learner. This is cached in a field because every request checks whether the local member is
   * a learner.
   */
  hasLearners = false;

  constructor(maxLearners: number) {
    this.#maxLearners = maxLearners;
  }

  /**
   * Replaces the membership in memory with the stored one. Throws MemberError `unsupported_data` if a member's row
   * cannot be parsed.
   */
  load(bucket: ReadBuckets): void {
    this.#members.clear();
    this.#removed.clear();
    for (const [key, value] of bucket('members').entries()) {
      const read = memberFromJson(textOf(value));
      if (read === undefined) {
        const what = `member ${textOf(key)} is stored as ${textOf(value)}`;
        throw new MemberError('unsupported_data', `${what}, which this version cannot read`);
      }
      this.#members.set(read.member.id, read.member);
    }
    this.#countLearners();
    for (const [key] of bucket('members_removed').entries()) {
      this.#removed.add(BigInt(`0x${textOf(key)}`) as MemberId);
    }
    const version = bucket('cluster').get(CLUSTER_VERSION_KEY);
    this.#clusterVersion = version === undefined ? undefined : textOf(version);
    const downgrade = bucket('cluster').get(DOWNGRADE_KEY);
    this.#downgrade = downgrade === undefined ? NO_DOWNGRADE : downgradeFromJson(textOf(downgrade));
  }

  /** Replaces all members and removed ids. Unlike the other changes, this one does not come from a log entry. */
  replace({ members, removed }: Roster, bucket: WriteBuckets): void {
    for (const id of this.#members.keys()) bucket('members').delete(rowKey(id));
    for (const id of this.#removed) bucket('members_removed').delete(rowKey(id));
    this.#members.clear();
    this.#removed.clear();
    this.#countLearners();
    for (const member of members) this.#store(member, bucket);
    for (const id of removed) {
      this.#removed.add(id);
      bucket('members_removed').put(rowKey(id), REMOVED);
    }
  }

  roster(): Roster {
    return { members: this.members(), removed: this.removedIds() };
  }

  /** The number of removed members, and the last one whose removal this process has applied. */
  get removals(): { readonly count: number; readonly latest: MemberId | undefined } {
    return { count: this.#removed.size, latest: this.#latestRemoved };
  }

  removedIds(): readonly MemberId[] {
    return [...this.#removed];
  }

  /** Returns all members in ascending order of id. */
  members(): readonly MemberRecord[] {
    return [...this.#members.values()].sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Returns all members except the one with the given id, in ascending order of id. */
  others(id: MemberId): readonly MemberRecord[] {
    return this.members().filter((member) => member.id !== id);
  }

  /** Whether the cluster has at most one member. */
  get isAlone(): boolean {
    return this.#members.size <= 1;
  }

  find(id: MemberId): MemberRecord | undefined {
    return this.#members.get(id);
  }

  isLearner(id: MemberId): boolean {
    return this.#members.get(id)?.isLearner === true;
  }

  isRemoved(id: MemberId): boolean {
    return this.#removed.has(id);
  }

  get voterCount(): number {
    return this.members().filter((member) => !member.isLearner).length;
  }

  /** The cluster version, such as `3.7.0`, or undefined until a leader has set one. */
  get clusterVersion(): string | undefined {
    return this.#clusterVersion;
  }

  get downgrade(): Downgrade {
    return this.#downgrade;
  }

  /**
   * Returns the reason to reject a membership change, or undefined if it is valid. This runs when the entry is applied,
   * even if the change was checked before it was proposed, because another change may have been committed in between.
   */
  check(type: ConfChangeType, id: MemberId, context: MemberContext): MembershipProblem | undefined {
    if (this.#removed.has(id)) return 'memberNotFound';
    switch (type) {
      case 'addNode':
      case 'addLearnerNode':
        return context.isPromotion ? this.#checkPromotion(id) : this.#checkAddition(id, context);
      case 'removeNode':
        return this.#members.has(id) ? undefined : 'memberNotFound';
      case 'updateNode':
        if (!this.#members.has(id)) return 'memberNotFound';
        return this.#usesUrlOfOther(id, context.member.peerUrls) ? 'peerUrlExists' : undefined;
      default:
        return assertNever(type, 'a configuration change has a known type');
    }
  }

  #checkPromotion(id: MemberId): MembershipProblem | undefined {
    const member = this.#members.get(id);
    if (member === undefined) return 'memberNotFound';
    return member.isLearner ? undefined : 'notLearner';
  }

  #checkAddition(id: MemberId, { member }: MemberContext): MembershipProblem | undefined {
    if (this.#members.has(id)) return 'memberExists';
    if (this.#usesUrlOfOther(id, member.peerUrls)) return 'peerUrlExists';
    if (!member.isLearner) return undefined;
    const learners = this.#members.size - this.voterCount;
    return learners + 1 > this.#maxLearners ? 'tooManyLearners' : undefined;
  }

  #usesUrlOfOther(id: MemberId, urls: readonly string[]): boolean {
    for (const other of this.#members.values()) {
      if (other.id !== id && other.peerUrls.some((url) => urls.includes(url))) return true;
    }
    return false;
  }

  /** Executes a membership change that has passed {@link check}. */
  apply(type: ConfChangeType, id: MemberId, context: MemberContext, bucket: WriteBuckets): void {
    const before = this.#members.get(id);
    switch (type) {
      case 'addNode':
      case 'addLearnerNode':
        this.#store(
          context.isPromotion && before !== undefined
            ? { ...before, isLearner: false }
            : { ...context.member, id },
          bucket,
        );
        return;
      case 'removeNode':
        this.#members.delete(id);
        this.#countLearners();
        this.#removed.add(id);
        this.#latestRemoved = id;
        bucket('members').delete(rowKey(id));
        bucket('members_removed').put(rowKey(id), REMOVED);
        return;
      case 'updateNode':
        if (before !== undefined) {
          this.#store({ ...before, peerUrls: context.member.peerUrls }, bucket);
        }
        return;
      default:
        assertNever(type, 'a configuration change has a known type');
    }
  }

  /**
   * Stores the name and client URLs that a member has published. As in etcd, the update is ignored if the member is not
   * in the cluster.
   */
  setAttributes(
    id: MemberId,
    name: string,
    clientUrls: readonly string[],
    bucket: WriteBuckets,
  ): void {
    const before = this.#members.get(id);
    if (before !== undefined) this.#store({ ...before, name, clientUrls }, bucket);
  }

  setClusterVersion(version: string, bucket: WriteBuckets): void {
    this.#clusterVersion = version;
    bucket('cluster').put(CLUSTER_VERSION_KEY, utf8(version));
  }

  setDowngrade(downgrade: Downgrade, bucket: WriteBuckets): void {
    this.#downgrade = downgrade;
    bucket('cluster').put(
      DOWNGRADE_KEY,
      utf8(
        JSON.stringify({ 'target-version': downgrade.targetVersion, enabled: downgrade.enabled }),
      ),
    );
  }

  #countLearners(): void {
    this.hasLearners = [...this.#members.values()].some(({ isLearner }) => isLearner);
  }

  #store(member: MemberRecord, bucket: WriteBuckets): void {
    this.#members.set(member.id, member);
    this.#countLearners();
    bucket('members').put(rowKey(member.id), utf8(memberToJson(member)));
  }
}

/**
 * Decodes the member record that a configuration change carries in its context. A removal carries none, so an empty
 * record is returned for it.
 */
export function contextOf({ nodeId: id, context }: ConfChange): MemberContext {
  return (
    memberFromJson(textOf(context)) ?? {
      member: { id, peerUrls: [], isLearner: false, name: '', clientUrls: [] },
      isPromotion: false,
    }
  );
}

/**
 * Returns the rows that represent these current and removed members in the store's `members` and `members_removed`
 * buckets.
 */
export function rowsOf(roster: Roster): Record<'members' | 'members_removed', readonly Row[]> {
  return {
    members: roster.members.map((member) => [rowKey(member.id), utf8(memberToJson(member))]),
    members_removed: roster.removed.map((id) => [rowKey(id), REMOVED]),
  };
}

function rowKey(id: MemberId): Buffer {
  return utf8(hexOf(id));
}

function downgradeFromJson(text: string): Downgrade {
  const { enabled, 'target-version': target } = fieldsOf(JSON.parse(text));
  return { enabled: enabled === true, targetVersion: textIn(target) ?? '' };
}
