/** Judges a member's health, and decides what to do about it. It has no I/O and reads no clock. `DESIGN.md` has the reasons for its rules. */
import { hexOf } from '@kv/base';
import type { MemberId } from '../../ports/ids.js';
import type { HealthCause } from '../../ports/member-health.js';
import type { Facts, Verdict } from './facts.js';
import { Judgement } from './judgement.js';
import { Patience } from './patience.js';
import { dependsOnLossyLink, havePeersSoundLinks, mayHaveQuorum } from './peer-health.js';
import type { HealthReport } from './report.js';
import { Restraint } from './restraint.js';
import {
  diskSymptomsOf,
  lastingSymptomsOf,
  longestDiskWaitMs,
  quorumTimeOf,
  wasLastSyncSlow,
  type DiskSymptoms,
} from './symptoms.js';
import type { Thresholds } from './thresholds.js';

/** A peer's disk is better if it is this many times as fast. */
const BETTER_DISK_FACTOR = 4;
/** A sick member asks for less, so that figures near the limit do not move its clients back and forth. */
const STILL_BETTER_DISK_FACTOR = 2;
/** One slow sync stays in a peer's report for an election timeout, so a sick member disregards healthy peers' figures for this many. */
const PEER_DISK_TIMEOUTS = 3;
/** This many recent changes of leader suspend the early ones. */
const LEADER_CHANGES_MAX = 3;

const NO_PEERS: readonly MemberId[] = [];

export interface HealthSettings {
  readonly self: MemberId;
  readonly limits: Thresholds;
  readonly stepAside: boolean;
  readonly preVote: boolean;
}

/** What one step has read from the facts. The durations exclude what pauses and round trips explain. */
interface Symptoms {
  readonly extraMs: number;
  /** For how long no message has come from the leader, or to a leader from its quorum. */
  readonly silentMs: number;
  /** For how long the leader has not shown that it receives this member's requests. */
  readonly unansweredMs: number;
  readonly linkMs: number;
  readonly hasLossyLink: boolean;
  readonly disk: DiskSymptoms;
}

export const isLinkCause = (cause: HealthCause | undefined): boolean =>
  cause === 'isolated' || cause === 'no-quorum' || cause === 'leader-unreachable';

export class HealthMachine {
  readonly #settings: HealthSettings;
  readonly #patience: Patience;
  readonly #judgement: Judgement;
  readonly #restraint: Restraint;
  /** The time of the last contact with a leader, or as the leader with a quorum. Before the first, the member is starting. */
  #contactMs = -Infinity;
  #resumedMs = -Infinity;
  #leader: MemberId | undefined;
  #leaderChangesMs: readonly number[] = [];
  /** The contact after which the leader was last given up. Each silence leads to one attempt. */
  #replacedAfterMs = -Infinity;
  #askedMs = -Infinity;
  /** Since when all peers are being asked, or Infinity. */
  #askingSinceMs = Infinity;
  /** Since when the peers have done better without interruption, or Infinity. */
  #betterSinceMs = Infinity;
  #lastBetterMs = -Infinity;
  #lastIsolatedMs = -Infinity;
  /** Since when this member has depended on a lossy link, or Infinity. */
  #lossySinceMs = Infinity;
  /** Since when this member has been a leader that should hand over, counted from the start of its trouble, or Infinity. */
  #unfitSinceMs = Infinity;
  #isHandingOver = false;
  /** Whether the disk was found slow or stalled, and no sync has been quick since. */
  #isDiskInDoubt = false;

  constructor(settings: HealthSettings) {
    this.#settings = settings;
    this.#patience = new Patience(settings.limits);
    this.#judgement = new Judgement(settings.limits, settings.stepAside);
    this.#restraint = new Restraint(settings.self, settings.limits);
  }

  get hasHadLeader(): boolean {
    return this.#leader !== undefined;
  }

  step(facts: Facts): Verdict {
    const { self, limits, stepAside, preVote } = this.#settings;
    this.#record(facts);
    const symptoms = this.#examine(facts);
    const ask = this.#chooseAsked(facts, symptoms);
    this.#judge(facts, symptoms);
    const { health } = this.#judgement;
    this.#restraint.update(facts, health.state === 'sick');
    const { silentMs, unansweredMs } = symptoms;
    const unrestSinceMs = this.#leaderChangesMs.at(-LEADER_CHANGES_MAX) ?? -Infinity;
    const mayChangeLeader = stepAside && facts.nowMs - unrestSinceMs >= limits.unrestMs;
    const follows = facts.leader !== self && facts.leader !== 0n;
    const troubleMs = facts.nowMs - this.#contactMs;
    const isUrgent =
      mayChangeLeader &&
      preVote &&
      follows &&
      this.#replacedAfterMs < this.#contactMs &&
      silentMs > limits.usualSilenceMs &&
      !this.#restraint.forbids(facts, troubleMs);
    const replacesLeader = isUrgent && silentMs >= limits.replaceMs;
    if (replacesLeader) {
      this.#replacedAfterMs = this.#contactMs;
      this.#restraint.attempted(facts, troubleMs);
    }
    const holdsWrites =
      stepAside && (this.#isOverdue(facts, symptoms) || unansweredMs >= limits.replaceMs);
    return {
      health,
      // A leader that has only paused responds when it resumes, which shows that the election was needless.
      ask: replacesLeader && ask.length === 0 ? [facts.leader] : ask,
      holdsWrites,
      replacesLeader,
      handsOver: this.#decideHandover(facts, symptoms, mayChangeLeader),
      isUrgent,
      isCalm: !holdsWrites && !isUrgent && this.#suspectsNothing(facts, symptoms),
    };
  }

  /** A member that pauses needs all its ticks, because their delays are what measures the pauses. */
  #suspectsNothing(facts: Facts, { extraMs }: Symptoms): boolean {
    if (this.#askingSinceMs !== Infinity || extraMs > 0 || this.#restraint.isJudging) return false;
    return !wasLastSyncSlow(facts, this.#settings.limits);
  }

  #decideHandover(facts: Facts, { disk }: Symptoms, mayChangeLeader: boolean): boolean {
    const { state, cause, losesPackets = false } = this.#judgement.health;
    // A leader whose links are cut cannot hand over, and its followers replace it.
    const isUnfit =
      facts.leader === this.#settings.self &&
      state === 'sick' &&
      (losesPackets || !isLinkCause(cause));
    this.#unfitSinceMs = isUnfit
      ? Math.min(this.#unfitSinceMs, facts.nowMs - disk.waitMs)
      : Infinity;
    const troubleMs = facts.nowMs - this.#unfitSinceMs;
    const handsOver = isUnfit && mayChangeLeader && !this.#restraint.forbids(facts, troubleMs);
    if (handsOver && !this.#isHandingOver) this.#restraint.attempted(facts, troubleMs);
    this.#isHandingOver = handsOver;
    return handsOver;
  }

  /** The figures are not reduced by this member's patience, because the peer wants to know how its clients would fare here. */
  report(facts: Facts): HealthReport {
    const { self, limits } = this.#settings;
    const { needlessMs } = this.#restraint;
    const sinceMs = Math.min(
      this.#contactOf(facts),
      facts.leader === self ? Infinity : facts.askedMs,
    );
    return {
      isHealthy: this.#judgement.health.state === 'healthy',
      leader: hexOf(facts.leader),
      silentMs: Math.round(Math.min(facts.nowMs - sinceMs, limits.recentMs)),
      diskMs: Math.round(longestDiskWaitMs(facts, limits)),
      appliedIndex: facts.appliedIndex,
      doubtedPeers: facts.peers.filter(({ loss }) => loss !== 'none').map(({ id }) => hexOf(id)),
      ...(needlessMs !== -Infinity && { needlessAgoMs: Math.ceil(facts.nowMs - needlessMs) }),
    };
  }

  #contactOf(facts: Facts): number {
    const leads = facts.leader === this.#settings.self;
    const quorumMs = leads ? quorumTimeOf(facts, (peer) => peer.receivedMs) : -Infinity;
    return Math.min(facts.nowMs, Math.max(this.#contactMs, facts.fromLeaderMs, quorumMs));
  }

  #record(facts: Facts): void {
    const { nowMs, pausedMs, endedSilenceMs, leader } = facts;
    const { unitMs, usualSilenceMs } = this.#settings.limits;
    if (this.#contactMs !== -Infinity) this.#patience.paused(nowMs, pausedMs);
    // The silence that has made this member sick was an outage, not a pause of the leader.
    if (this.#judgement.health.state !== 'sick')
      this.#patience.paused(nowMs, endedSilenceMs - usualSilenceMs);
    if (pausedMs >= unitMs) this.#resumedMs = nowMs;
    this.#contactMs = this.#contactOf(facts);
    if (leader === 0n || leader === this.#leader) return;
    if (this.#leader !== undefined)
      this.#leaderChangesMs = [...this.#leaderChangesMs, nowMs].slice(-LEADER_CHANGES_MAX);
    this.#leader = leader;
  }

  #examine(facts: Facts): Symptoms {
    const { self, limits } = this.#settings;
    const { nowMs } = facts;
    const { state, cause } = this.#judgement.health;
    const extraMs = this.#patience.extraMs(nowMs);
    const runningMs = nowMs - this.#resumedMs;
    // A pause excuses new trouble, but does not cure trouble that is established.
    const isEstablished = state === 'degraded' || state === 'sick';
    const ageOf = (sinceMs: number): number => {
      if (this.#contactMs === -Infinity) return 0;
      if (isEstablished && isLinkCause(cause)) return nowMs - sinceMs;
      return Math.min(nowMs - sinceMs, runningMs) - extraMs - 2 * facts.roundTripMs;
    };
    const silentMs = ageOf(this.#contactMs);
    const unansweredMs = facts.leader === self ? 0 : ageOf(facts.askedMs);
    this.#isDiskInDoubt &&= wasLastSyncSlow(facts, limits);
    let disk =
      isEstablished && !isLinkCause(cause)
        ? diskSymptomsOf(facts, limits, 0, Infinity)
        : diskSymptomsOf(facts, limits, this.#isDiskInDoubt ? 0 : extraMs, runningMs);
    if (state === 'sick' && !isLinkCause(cause) && disk.cause !== 'disk-stalled')
      disk = lastingSymptomsOf(facts, limits) ?? disk;
    this.#isDiskInDoubt ||= disk.cause !== undefined;
    const linkMs = Math.max(silentMs, unansweredMs);
    const hasLossyLink = dependsOnLossyLink(facts, this.#leader);
    return { extraMs, silentMs, unansweredMs, linkMs, hasLossyLink, disk };
  }

  /** Whether the leader, or a leader's quorum, should have sent something by now. */
  #isOverdue(facts: Facts, { extraMs }: Symptoms): boolean {
    const { self, limits } = this.#settings;
    const awaitedMs =
      facts.leader === self
        ? quorumTimeOf(facts, (peer) => peer.awaitedMs)
        : (facts.peers.find(({ id }) => id === facts.leader)?.awaitedMs ?? Infinity);
    // Holding ends with the next message, so it needs little patience.
    return (
      facts.nowMs - awaitedMs >=
      limits.unitMs + 2 * facts.roundTripMs + Math.min(extraMs, limits.unitMs)
    );
  }

  #chooseAsked({ nowMs, peers, leader }: Facts, symptoms: Symptoms): readonly MemberId[] {
    const { limits, stepAside } = this.#settings;
    const isHealthy = this.#judgement.health.state === 'healthy';
    const asksAll =
      !isHealthy ||
      symptoms.disk.isSuspect ||
      symptoms.hasLossyLink ||
      symptoms.linkMs >= limits.suspectMs;
    const isFirst = asksAll && this.#askingSinceMs === Infinity;
    this.#askingSinceMs = asksAll ? Math.min(this.#askingSinceMs, nowMs) : Infinity;
    // The leader's response proves the link before writes would be held.
    const asksLeader = stepAside && symptoms.unansweredMs >= limits.replaceMs - limits.unitMs;
    if (!asksAll && !asksLeader) return NO_PEERS;
    const isDeciding = stepAside && nowMs - this.#askingSinceMs < limits.timeoutMs;
    const periodMs = isDeciding ? limits.unitMs / 2 : limits.suspectMs - limits.unitMs;
    if (!isFirst && nowMs - this.#askedMs < periodMs) return NO_PEERS;
    this.#askedMs = nowMs;
    return peers.map(({ id }) => id).filter((id) => asksAll || id === leader);
  }

  #judge(facts: Facts, symptoms: Symptoms): void {
    const { limits } = this.#settings;
    const { nowMs, readMs } = facts;
    const { state } = this.#judgement.health;
    const reports = this.#askingSinceMs === Infinity ? [] : this.#healthyReports(facts, symptoms);
    const isCut = symptoms.linkMs >= limits.timeoutMs;
    const isIsolated = isCut && this.#isIsolated(facts, symptoms);
    const isBetter = this.#arePeersBetter(facts, symptoms, reports);
    this.#betterSinceMs = isBetter ? Math.min(this.#betterSinceMs, nowMs) : Infinity;
    const losesPackets = this.#losesPackets(facts, symptoms);
    if (isBetter || losesPackets) this.#lastBetterMs = nowMs;
    if (isIsolated) this.#lastIsolatedMs = nowMs;
    // An election among the peers, or one slow sync there, must not bring the clients back.
    const timeouts =
      symptoms.disk.isSuspect && reports.length >= facts.quorum ? PEER_DISK_TIMEOUTS : 1;
    const arePeersBetter =
      isIsolated ||
      losesPackets ||
      (state === 'sick' || state === 'recovering'
        ? nowMs - this.#lastBetterMs < timeouts * limits.timeoutMs || this.#awaitsReports(facts)
        : nowMs - this.#betterSinceMs >= limits.confirmMs);
    let cause: HealthCause | undefined = symptoms.disk.cause;
    // Lossy links look cut again and again, so loss comes first.
    if (losesPackets) cause = 'leader-unreachable';
    else if (isIsolated) cause = 'isolated';
    else if (isCut) cause = arePeersBetter ? 'leader-unreachable' : (cause ?? 'no-quorum');
    this.#judgement.update({ nowMs, cause, losesPackets, arePeersBetter, readMs });
  }

  #losesPackets(facts: Facts, { hasLossyLink }: Symptoms): boolean {
    const { self, limits } = this.#settings;
    this.#lossySinceMs = hasLossyLink ? Math.min(this.#lossySinceMs, facts.nowMs) : Infinity;
    // An earlier report may be from before the peer noticed a loss on its own links.
    const sinceMs = Math.max(this.#lossySinceMs, facts.nowMs - limits.linkReportMs);
    return hasLossyLink && havePeersSoundLinks(facts, self, sinceMs);
  }

  /** Whether an isolation has just ended, and the peers have not yet reported that they were cut off too. */
  #awaitsReports(facts: Facts): boolean {
    if (facts.nowMs - this.#lastIsolatedMs >= this.#settings.limits.timeoutMs) return false;
    return mayHaveQuorum(
      facts,
      ({ response }) =>
        response?.report?.isHealthy === false && response.receivedMs >= this.#lastIsolatedMs,
    );
  }

  #isIsolated(facts: Facts, { extraMs }: Symptoms): boolean {
    const { nowMs, peers, roundTripMs } = facts;
    const { timeoutMs, confirmMs } = this.#settings.limits;
    if (!peers.some((peer) => peer.hasServed)) return false;
    // If the peers are down, the clients have nowhere to go, and are served soonest by staying.
    if (!mayHaveQuorum(facts, (peer) => peer.isRefusing)) return false;
    const lastMs = Math.max(
      ...peers.map((peer) => Math.max(peer.receivedMs, peer.response?.receivedMs ?? -Infinity)),
    );
    if (this.#judgement.health.cause === 'isolated') return nowMs - lastMs >= timeoutMs;
    const askedForMs = nowMs - Math.max(this.#askingSinceMs, this.#resumedMs);
    return askedForMs >= confirmMs + 2 * roundTripMs && nowMs - lastMs >= timeoutMs + extraMs;
  }

  /** Returns the current reports of the peers that are healthy and have a working leader. */
  #healthyReports(
    { nowMs, peers, askedMs: unansweredSinceMs }: Facts,
    { linkMs }: Symptoms,
  ): readonly HealthReport[] {
    const { self, limits } = this.#settings;
    return peers.flatMap(({ response }) => {
      if (response?.report === undefined) return [];
      const { askedMs, report } = response;
      if (askedMs < this.#askingSinceMs || nowMs - askedMs > limits.timeoutMs) return [];
      if (!report.isHealthy || report.leader === '0' || report.silentMs >= limits.suspectMs)
        return [];
      if (linkMs < limits.suspectMs) return [report];
      // A peer that has lost the leader just after this member does no better, and neither does one that this member leads.
      const aheadMs = askedMs - report.silentMs - Math.min(this.#contactMs, unansweredSinceMs);
      return aheadMs > limits.usualSilenceMs && report.leader !== hexOf(self) ? [report] : [];
    });
  }

  #arePeersBetter(
    { quorum }: Facts,
    { linkMs, disk }: Symptoms,
    reports: readonly HealthReport[],
  ): boolean {
    if (linkMs >= this.#settings.limits.suspectMs || !disk.isSuspect) return reports.length > 0;
    const factor =
      this.#judgement.health.state === 'sick' ? STILL_BETTER_DISK_FACTOR : BETTER_DISK_FACTOR;
    // If the others need this member for their quorum, their clients wait for its disk too.
    return reports.filter(({ diskMs }) => factor * diskMs <= disk.waitMs).length >= quorum;
  }
}
