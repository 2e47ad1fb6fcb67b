/** Counts what happened in a simulation, to show whether it exercised anything. */
import { LOST_LEADER, PRIORITY_HANDOVER } from '@kv/member/internals';
import type { MembershipChangeKind, MembershipModel } from './checkers/membership-model.js';
import type { History } from './history.js';
import { operatorActions, type OperatorAction } from './operator/actions.js';
import { damageKinds, faultKinds, type DamageKind, type FaultKind } from './options.js';

/** The parts of the log checker from which the statistics are taken. */
export interface CountedLog {
  readonly entries: readonly unknown[];
  readonly leaderTerms: number;
  readonly model: { readonly revision: number };
  readonly membership: Pick<MembershipModel, 'counts'>;
}

type Counter = {
  [Name in keyof Statistics]: Statistics[Name] extends number ? Name : never;
}[keyof Statistics];

export class Statistics {
  readonly faults: Map<FaultKind, number> = new Map<FaultKind, number>();
  /** How often a disk was damaged in each way. */
  readonly damages: Map<DamageKind, number> = new Map<DamageKind, number>();
  /** How often the careless operator has done each of its actions. */
  readonly actions: Map<OperatorAction, number> = new Map<OperatorAction, number>();
  operations = 0;
  acknowledged = 0;
  unknown = 0;
  entries = 0;
  revisions = 0;
  leaders = 0;
  /** The number of times that a follower concluded that its leader's process was gone. */
  leadersLost = 0;
  watchEvents = 0;
  /** The number of responses that named the holder of a lock. */
  locks = 0;
  /**
   * The numbers of membership changes by kind, excluding the founding members. `changesRefused` counts those that were
   * rejected when applied.
   */
  membersAdded = 0;
  membersPromoted = 0;
  membersRemoved = 0;
  membersMoved = 0;
  changesRefused = 0;
  /** The number of membership changes that the strict check refused before they were proposed. */
  changesRejected = 0;
  disksLost = 0;
  /**
   * The number of clusters that could not elect a leader, because no remaining member had applied the last membership
   * change.
   */
  quorumsLost = 0;
  /** The number of members that exited because they had been removed. */
  endedAsRemoved = 0;
  /** The number of snapshots that members recorded on their own disks. */
  snapshots = 0;
  /** The number of snapshots that members received from others. */
  transfers = 0;
  transfersDamaged = 0;
  /** The number of times that a member found a torn WAL tail and truncated it. */
  tornWrites = 0;
  formatsRaised = 0;
  /** The number of entries that disabled or enabled a feature. `logPurges` counts how often all logs were then cut. */
  featureSwitches = 0;
  logPurges = 0;
  /**
   * The number of changes to users, roles and permissions. `entriesForbidden` counts the entries that were denied for
   * lack of permission.
   */
  usersChanged = 0;
  entriesForbidden = 0;
  /** The number of writes that a quota refused. `quotaRecounts` counts how often a member's use was compared with a recount. */
  quotaRefusals = 0;
  quotaRecounts = 0;
  /** The number of processes that exited because of an injected disk fault. */
  diskFailures = 0;
  /** The number of disks that were rolled back, altered or had a bit flipped. `damageFound` counts the members that exited for it. */
  disksDamaged = 0;
  damageFound = 0;
  /** With `--autopilot`, the numbers of members that were repaired under their old id and under a new one. */
  storesRepaired = 0;
  logsRepaired = 0;
  /** The number of clusters in which a majority was damaged and nothing was discarded. */
  majoritiesDamaged = 0;
  /** The number of members without data that gave their ID a second log, because nothing could show them that they had run. */
  foundedAgain = 0;
  /** The number of clusters that ended with a minority broken for good. */
  minoritiesBroken = 0;
  /** The number of times that a member was made sick. */
  outbreaks = 0;
  /** The transfers that leaders began because another voter has a higher priority. */
  priorityHandovers = 0;

  acted(action: OperatorAction, count = 1): void {
    this.actions.set(action, (this.actions.get(action) ?? 0) + count);
  }

  logged(message: string): void {
    if (message === 'saved snapshot to disk') this.snapshots += 1;
    if (message === LOST_LEADER) this.leadersLost += 1;
    if (message === PRIORITY_HANDOVER) this.priorityHandovers += 1;
    if (message.startsWith('truncated a torn write')) this.tornWrites += 1;
  }

  finish(
    log: CountedLog,
    history: History,
    faults: ReadonlyMap<FaultKind, number>,
    founders: number,
  ): void {
    for (const [kind, count] of faults) this.faults.set(kind, count);
    this.operations = history.operations.length;
    for (const { outcome } of history.operations) {
      if (outcome?.type === 'ok') this.acknowledged += 1;
      if (outcome === undefined || outcome.type === 'unknown') this.unknown += 1;
    }
    this.locks = history.locks.length;
    this.entries = log.entries.length;
    this.revisions = log.model.revision;
    this.leaders = log.leaderTerms;
    const changes = (kind: MembershipChangeKind): number => log.membership.counts.get(kind) ?? 0;
    this.membersAdded = changes('added') - founders;
    this.membersPromoted = changes('promoted');
    this.membersRemoved = changes('removed');
    this.membersMoved = changes('updated');
    this.changesRefused = changes('refused');
    for (const { watches } of history.watchers) {
      for (const { arrivals } of watches) {
        for (const { response } of arrivals) this.watchEvents += response.events.length;
      }
    }
  }

  /** Adds the counts of another simulation to these. */
  add(other: Statistics): void {
    for (const [kind, count] of other.faults) {
      this.faults.set(kind, (this.faults.get(kind) ?? 0) + count);
    }
    for (const [kind, count] of other.damages) {
      this.damages.set(kind, (this.damages.get(kind) ?? 0) + count);
    }
    for (const [action, count] of other.actions) this.acted(action, count);
    for (const [name, count] of Object.entries(other)) {
      if (typeof count === 'number') (this as Statistics)[name as Counter] += count;
    }
  }

  /** Returns every counter, fault, damage and action by name, including those that never occurred. */
  toCounts(): Record<string, number> {
    const { faults, damages, actions, ...counts } = this;
    return Object.fromEntries([
      ...Object.entries(counts),
      ...faultKinds.map((kind) => [kind, faults.get(kind) ?? 0]),
      ...damageKinds.map((kind) => [kind, damages.get(kind) ?? 0]),
      ...operatorActions.map((action) => [action, actions.get(action) ?? 0]),
    ]) as Record<string, number>;
  }

  toString(): string {
    const { faults, damages, actions, ...counts } = this;
    const parts = [
      ...Object.entries(counts),
      ...[...faults].sort(),
      ...[...damages].sort(),
      ...[...actions].sort(),
    ] as (readonly [string, number])[];
    return parts.map(([name, count]) => `${name} ${count}`).join(', ');
  }
}
