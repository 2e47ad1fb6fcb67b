/**
 * A naive model of the cluster's membership. It applies or rejects each membership change in the log by etcd's rules.
 * The members' own lists are compared with it, and the simulated operator learns from it which changes took effect.
 */
import { decodeConfChange } from '@kv/raft/codec';
import type { ConfChange, Entry } from '@kv/raft';
import type { InternalRaftRequest } from '@kv/proto/internal';
import type { MemberId } from '@kv/member';
import { promised } from '../violation.js';

export interface ModelMember {
  readonly id: MemberId;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Whether the member has published its name, which shows that it has started and has a log. */
  readonly hasPublished: boolean;
}

export type MembershipChangeKind = 'added' | 'promoted' | 'removed' | 'updated' | 'refused';

export interface MembershipStep {
  readonly kind: MembershipChangeKind;
  /** The affected member after the change, or its last state if it was removed. */
  readonly member: ModelMember;
}

/** The fields of a member that are compared between a real member's list and the model. */
export type MemberFacts = Pick<ModelMember, 'id' | 'peerUrls' | 'isLearner'>;

interface Version {
  /** The log index from which this membership is in force (inclusive). */
  readonly index: number;
  readonly text: string;
}

/** The default of `--max-learners`, which all simulated members use. */
const LEARNERS_MAX = 1;

export class MembershipModel {
  readonly #members = new Map<MemberId, ModelMember>();
  readonly #removed = new Set<MemberId>();
  readonly #versions: Version[] = [];
  #hasVersion = false;
  readonly counts: Map<MembershipChangeKind, number> = new Map<MembershipChangeKind, number>();
  /** Called for each membership change when the first member applies it. */
  changed: (step: MembershipStep) => void = () => undefined;

  /** The current members, in the order in which they were added. */
  get members(): readonly ModelMember[] {
    return [...this.#members.values()];
  }

  get voters(): readonly ModelMember[] {
    return this.members.filter(({ isLearner }) => !isLearner);
  }

  /** The log index of the last membership change. */
  get newestIndex(): number {
    return this.#versions.at(-1)?.index ?? 0;
  }

  find(id: MemberId): ModelMember | undefined {
    return this.#members.get(id);
  }

  isRemoved(id: MemberId): boolean {
    return this.#removed.has(id);
  }

  /** Whether the cluster version has been set. */
  get hasVersion(): boolean {
    return this.#hasVersion;
  }

  /** Applies a request to the model, if it publishes a member's attributes or sets the cluster version. */
  request({ clusterMemberAttrSet, clusterVersionSet }: InternalRaftRequest): void {
    if (clusterVersionSet !== undefined) this.#hasVersion = true;
    const id = clusterMemberAttrSet?.memberID as MemberId | undefined;
    const member = id === undefined ? undefined : this.#members.get(id);
    if (member !== undefined) this.#members.set(member.id, { ...member, hasPublished: true });
  }

  /** Applies the next configuration change in the log to the model. */
  apply({ index, data }: Entry): void {
    const change = decodeConfChange(data);
    const step = this.#step(change);
    this.counts.set(step.kind, (this.counts.get(step.kind) ?? 0) + 1);
    this.#versions.push({ index, text: textOf(this.members) });
    this.changed(step);
  }

  /** Checks that the member list of a process that has applied the log up to `index` matches the model. */
  compare(who: string, index: number, said: readonly MemberFacts[]): void {
    const version = this.#versions.findLast((candidate) => candidate.index <= index);
    const text = textOf(said);
    promised(version?.text === text, 'membership', () => {
      return `${who} at entry ${index} knows the members ${text}, the log says ${version?.text ?? ''}`;
    });
  }

  #step(change: ConfChange): MembershipStep {
    const id = change.nodeId;
    const { peerUrls, isLearner, isPromotion } = contextOf(change);
    const before = this.#members.get(id);
    const subject = before ?? { id, peerUrls, isLearner, hasPublished: false };
    const done = (kind: MembershipChangeKind, member: ModelMember): MembershipStep => {
      if (kind === 'removed') this.#members.delete(id);
      else this.#members.set(id, member);
      return { kind, member };
    };
    const refused: MembershipStep = { kind: 'refused', member: subject };
    if (this.#removed.has(id)) return refused;
    switch (change.type) {
      case 'addNode':
      case 'addLearnerNode':
        if (isPromotion) {
          return before?.isLearner === true
            ? done('promoted', { ...before, isLearner: false })
            : refused;
        }
        if (before !== undefined || this.#isTaken(id, peerUrls)) return refused;
        if (isLearner && this.members.length - this.voters.length >= LEARNERS_MAX) return refused;
        return done('added', subject);
      case 'removeNode':
        if (before === undefined) return refused;
        this.#removed.add(id);
        return done('removed', before);
      case 'updateNode':
        if (before === undefined || this.#isTaken(id, peerUrls)) return refused;
        return done('updated', { ...before, peerUrls });
    }
  }

  #isTaken(id: MemberId, urls: readonly string[]): boolean {
    return this.members.some(
      (other) => other.id !== id && other.peerUrls.some((url) => urls.includes(url)),
    );
  }
}

interface ChangeContext extends Pick<ModelMember, 'peerUrls' | 'isLearner'> {
  readonly isPromotion: boolean;
}

/**
 * Parses the JSON context of a configuration change. `JSON.parse` rounds the 64-bit id in it, but the id is taken from
 * the change itself.
 */
function contextOf({ context }: ConfChange): ChangeContext {
  const text = Buffer.from(context).toString('utf8');
  const fields = (text === '' ? {} : JSON.parse(text)) as {
    readonly peerURLs?: readonly string[] | null;
    readonly isLearner?: boolean;
    readonly isPromote?: boolean;
  };
  return {
    peerUrls: fields.peerURLs ?? [],
    isLearner: fields.isLearner ?? false,
    isPromotion: fields.isPromote ?? false,
  };
}

function textOf(members: readonly MemberFacts[]): string {
  const ascending = members.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return ascending
    .map(({ id, peerUrls, isLearner }) => {
      const role = isLearner ? 'learner' : 'voter';
      return `${id.toString(16)} ${role} ${peerUrls.join('+')}`;
    })
    .join(', ');
}
