/** The states, events and effects of a member that cannot simply start, because its data are missing or damaged. */
import type { LogFields, LogLevel } from '@kv/base';
import type { Joining } from '../../../ports/bootstrap-network.js';
import type { Lost, MemberErrorFields } from '../../../ports/errors.js';
import type { ClusterId, MemberId } from '../../../ports/ids.js';
import type { InitialMember } from '../../../ports/member-config.js';
import type { MemberRecord } from '../../../ports/member-record.js';
import type { StartProgress } from '../../../ports/start-progress.js';
import type { RemoteCluster } from '../../../startup/remote-cluster.js';
import type { KnownCluster } from '../cluster-file.js';
import type { FoundingRecord } from '../founding-file.js';
import type { Decision, RepairAnswer, RepairRequest, Standing } from '../protocol.js';

export interface FounderEntry {
  readonly type: 'found';
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  readonly otherIds: readonly MemberId[];
  /** False with `--strict-founding=false`: the founder then does not wait for the word of the other founders. */
  readonly isStrict: boolean;
  /** Whether the cluster begins with a restored backup or with the user root. Only a strict founding can agree on that. */
  readonly hasInitialState?: boolean;
  /** Whether the founder also has `--join`, and so adds itself to a cluster that runs without it. */
  readonly joins?: boolean;
}

/**
 * What the data directory says about `--instance-id`. An instance is `spent` once it has had a place in the cluster. If it then finds itself
 * removed, an operator has just done that on purpose, so it must not join again. A `fresh` one was started after the removal.
 * A `surplus` one is left out by `--join-allowed-names`, and does not join whatever its id is.
 */
export type Instance = 'fresh' | 'spent' | 'surplus';

/** How the flags say that a member without data enters its cluster. */
export type Entry =
  | FounderEntry
  /** `--initial-cluster-state=existing` */
  | { readonly type: 'listed' }
  /** `--join`, with its client URLs. */
  | { readonly type: 'join'; readonly addresses: readonly string[] };

/** What stays the same while the process runs. */
export interface Flags {
  readonly entry: Entry;
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The peer URLs of the other members in `--initial-cluster`. */
  readonly listedUrls: readonly string[];
  /** The digest of the token, if the flags name a cluster by it. */
  readonly clusterToken: string | undefined;
  readonly memberDir: string;
  /** Whether the member may ask for a repair. */
  readonly repairs: boolean;
  /** Whether the process exchanges standings with its peers. A program that opens a member without a `SelfRepair` has no means to. */
  readonly hasStanding: boolean;
  /** Whether a member that knows no peer first gives former ones the time to connect to it. */
  readonly listens: boolean;
  readonly hasBackup: boolean;
  readonly canLogIn: boolean;
  /** See `RepairHost.keptOriginal`. */
  readonly keptOriginal?: string | undefined;
  readonly electionTimeoutMs: number;
}

export interface Damage {
  readonly lost: Lost;
  readonly reason: string;
  /** The ids in the WAL, or else in `cluster.json`, and the fingerprint and the identity that belong to them. */
  readonly own: Pick<KnownCluster, 'clusterId' | 'memberId' | 'fingerprint' | 'clusterIdentity'>;
  /**
   * - `removal`: a peer has said that this id was removed. Only the cluster can tell whether an operator or a repair did that.
   * - `failedRead`: a checksum failed, and the store may still open.
   * - `stillOpen`: the member is still open, on files that were deleted. Nothing is written or moved.
   */
  readonly kind: 'plain' | 'removal' | 'failedRead' | 'stillOpen';
}

/** What a failed `--join` has learned about the cluster at its addresses. */
export interface FailedJoin {
  readonly clusterId?: ClusterId | undefined;
  readonly peerUrls?: readonly string[];
  /** The member that has this process's peer URL and has run. */
  readonly memberId?: MemberId | undefined;
}

/** A running cluster, as the responses of one survey show it. */
export interface SeenCluster extends RemoteCluster {
  /** The peer URL that has responded with this list. */
  readonly url: string;
  /** The member that has a peer URL of this process, or else its id as a founder. */
  readonly place: MemberRecord | undefined;
  /** Whether a member has published its client URLs, which needs a quorum. */
  readonly isEstablished: boolean;
}

/** What the process has learned. Nothing in here is ever forgotten because a peer falls silent. */
export interface Memory {
  /** These two are equal to what is on the disk. */
  readonly known: KnownCluster;
  readonly record: FoundingRecord | undefined;
  readonly damage: Damage | undefined;
  readonly instance?: Instance | undefined;
  /** Whether this process has built the initial state. What an earlier one has built may follow from other flags. */
  readonly hasPrepared?: boolean;
  /** The peer URLs to ask. */
  readonly urls: readonly string[];
  /** The peer URLs of the members that have tried to connect to this process, while it may still found a cluster. */
  readonly callers: readonly string[];
  /** Undefined until the backup has been checked. The address is set if the backup has files that count. */
  readonly backup: { readonly address: string | undefined } | undefined;
  readonly failedJoin: FailedJoin | undefined;
  /** The member that, according to the leader, has this process's peer URL. */
  readonly placeId: MemberId | undefined;
  /** Whether the request for a repair has been logged. */
  readonly hasAsked: boolean;
  /** How many rounds of requests in a row were not answered. It stops at the highest number that matters. */
  readonly silentRounds: number;
  /** When a leader last responded, or else when the process first asked. */
  readonly ledMs: number | undefined;
}

/** The request for a repair, without what only the runner knows. */
export type Plea = Omit<RepairRequest, 'secret' | 'token' | 'freeBytes'>;

/** A member whose data directory knows its ids needs no survey, and has no `cluster`. */
export interface Asking {
  readonly plea: Plea;
  readonly cluster: SeenCluster | undefined;
}

export type Offered = Extract<Decision, { readonly type: 'store' }>;

/** What the machine waits for. In a strict founding, `nonces` are those of a first survey that found every founder empty. */
export type Phase =
  | { readonly type: 'surveying'; readonly nonces?: readonly string[] | undefined }
  | { readonly type: 'checkingBackup'; readonly nonces?: readonly string[] | undefined }
  | { readonly type: 'preparing' }
  | { readonly type: 'joining' }
  | ({ readonly type: 'asking' } & Asking)
  | ({ readonly type: 'loggingIn' } & Asking)
  | ({ readonly type: 'fetching'; readonly url: string; readonly offered: Offered } & Asking)
  | { readonly type: 'ended' };

export interface MemberState extends Memory {
  readonly phase: Phase;
}

/** What one peer URL has responded to a survey. A process that lacks the route has the standing `founded`, without nonces. */
export interface Sighting {
  readonly url: string;
  readonly cluster?: RemoteCluster | undefined;
  readonly standing?: Standing | undefined;
}

export interface Response extends RepairAnswer {
  readonly url: string;
}

export interface Surveyed {
  readonly type: 'surveyed';
  readonly sightings: readonly Sighting[];
  readonly callers: readonly string[];
}

export interface Answered {
  readonly type: 'answered';
  readonly responses: readonly Response[];
  /** Whether a peer does not know the request, as etcd and older releases do not. */
  readonly hasOlderPeer: boolean;
  readonly callers: readonly string[];
  readonly nowMs: number;
}

export type MemberEvent =
  | Surveyed
  | Answered
  | { readonly type: 'backupChecked'; readonly address: string | undefined }
  /** `state` is a digest of what was built. */
  | { readonly type: 'prepared'; readonly state: string }
  | { readonly type: 'joinFailed'; readonly failure: FailedJoin }
  /** `problem` says why the login or the transfer has failed. */
  | { readonly type: 'loggedIn'; readonly problem?: string }
  | { readonly type: 'fetched'; readonly problem?: string; readonly neededBytes?: number };

/** Why the member exits. */
export interface Refusal extends MemberErrorFields {
  readonly code: 'bootstrap_failed' | 'damaged_data';
  readonly message: string;
  readonly hint?: string;
}

/** An effect that is complete, and durable, before the next one begins. */
export type Action =
  | { readonly type: 'remember'; readonly known: KnownCluster }
  | { readonly type: 'record'; readonly record: FoundingRecord }
  /** From now on, responds with this to the surveys of others. */
  | { readonly type: 'publish'; readonly standing: Standing }
  | { readonly type: 'spendInstance' }
  | { readonly type: 'setLogAside' }
  /** Sets the store aside, and makes the WAL refer to the one that was fetched. */
  | { readonly type: 'installStore'; readonly offered: Offered }
  | { readonly type: 'wait'; readonly progress: StartProgress; readonly ms: number }
  /** Tells the host that a majority of the founders waits for the rest. */
  | { readonly type: 'reportMajority' }
  | {
      readonly type: 'log';
      readonly level: LogLevel;
      readonly message: string;
      readonly fields?: LogFields;
    };

/** An effect whose result is the next event. */
export type Question =
  | { readonly type: 'survey'; readonly urls: readonly string[]; readonly asksStanding: boolean }
  /** With `isAny`, the files of every cluster count. */
  | { readonly type: 'checkBackup'; readonly clusterId: ClusterId; readonly isAny: boolean }
  /** Builds the initial state beside the member's files, in place of any that was built earlier. */
  | { readonly type: 'prepare' }
  /** Runs the procedure of `--join`. If that succeeds, it ends the machine with the new identity. */
  | { readonly type: 'join' }
  | { readonly type: 'ask'; readonly urls: readonly string[]; readonly plea: Plea }
  | { readonly type: 'logIn'; readonly clientUrls: readonly string[] }
  | { readonly type: 'fetchStore'; readonly url: string; readonly offered: Offered };

/** An effect that ends the machine. */
export type Outcome =
  /** Create the WAL that the flags give a founder, or take the initial state that the recorded nonce names. */
  | { readonly type: 'found' }
  /** Take the place that an operator has added, as etcd does. `members` replaces `--initial-cluster`. */
  | { readonly type: 'joinListed'; readonly members?: readonly InitialMember[] }
  /** Create an empty WAL with the identity that the leader has granted. */
  | { readonly type: 'granted'; readonly joining: Joining }
  /** Open the data directory as it is now. */
  | { readonly type: 'reopen' }
  | { readonly type: 'refuse'; readonly refusal: Refusal }
  /** Exit with the error that began this: the removal, or the failure of `--join`. */
  | { readonly type: 'giveUp' };

export interface MemberStep {
  readonly state: MemberState;
  readonly actions: readonly Action[];
  readonly next: Question | Outcome;
}
