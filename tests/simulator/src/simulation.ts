/**
 * Runs a whole cluster in one process, deterministically from a seed. Real members run on simulated machines, with
 * clients, watchers and injected faults. The faults then stop and the cluster must recover. Finally, the checkers
 * examine everything that the clients saw.
 *
 * ```
 *   faults (safety)          | a majority runs undisturbed (liveness) | all members return (convergence) | checkers
 *   clients work and watch   | each of its members must serve         | equal hashes, leases expire      |
 * ```
 */
import type { Entry } from '@kv/raft';
import type { RequestResult } from '@kv/mvcc';
import { MemberError, type MemberConfig, type MemberId } from '@kv/member';
import { quotas, revisionTimes } from '@kv/member/internals';
import { Actor } from '@kv/member/testing';
import { Administrator, userOf } from './administrator.js';
import { breakMinority } from './broken-minority.js';
import { Chance } from './chance.js';
import { Churn } from './churn.js';
import { checkAccess } from './checkers/access-checker.js';
import { FoundingChecker } from './checkers/founding-checker.js';
import { HashChecker } from './checkers/hash-checker.js';
import { checkHistory } from './checkers/history-checker.js';
import { checkLeases, checkLeasesGone } from './checkers/lease-checker.js';
import { checkLocks } from './checkers/lock-checker.js';
import { LogChecker } from './checkers/log-checker.js';
import { checkPurged } from './checkers/purge-checker.js';
import { checkWatches } from './checkers/watch-checker.js';
import { Client } from './client.js';
import { Connections } from './connection.js';
import { damageMajority } from './damaged-majority.js';
import type { Defect } from './defects.js';
import { DiskDamage } from './disk-damage.js';
import { Faults } from './faults.js';
import { FeatureOperator } from './feature-operator.js';
import { Fleet } from './fleet.js';
import { History } from './history.js';
import { awaitRestingLeader } from './leadership-rest.js';
import { Locker } from './locker.js';
import { Machine, machineName, peerUrlOf, type Process } from './machine.js';
import { CALM_NETWORK, Network } from './network.js';
import { CarelessOperator } from './operator/careless-operator.js';
import {
  drawOptions,
  withAutopilot,
  withFaults,
  withPriorities,
  withSickness,
  type DamageKind,
  type FaultKind,
  type SimulationOptions,
} from './options.js';
import { QUIET } from './pace.js';
import { noDetection } from './planted-detection.js';
import { QuotaOperator } from './quota-operator.js';
import { Recovery, type RecoveryEnd } from './recovery.js';
import { Repairs } from './repairs.js';
import type { Sabotage } from './sabotage.js';
import { AvailabilityTrial } from './sickness/availability.js';
import { Outbreaks } from './sickness/outbreaks.js';
import { damageSimultaneously } from './simultaneous-damage.js';
import { Statistics } from './statistics.js';
import type { OpenSimulatedStore } from './stores.js';
import { Timeline } from './timeline.js';
import { Trace } from './trace.js';
import { Violation } from './violation.js';
import { Watcher } from './watcher.js';
import { LINE, Workload } from './workload.js';

/** The mean time until a process that has exited by itself is restarted. */
const RESTART_MS = 300;

export interface SimulationSettings {
  /** Options that replace the ones drawn from the seed. */
  readonly overrides?: Partial<SimulationOptions>;
  readonly defect?: Defect;
  /** Runs the members with `--autopilot`, damages their disks often, and adds the careless operator. It needs the in-memory backend. */
  readonly autopilot?: boolean;
  /** Gives members slow and stalled disks and broken links, and checks that the cluster stays available. */
  readonly sickness?: boolean;
  /** Gives the members random leader priorities, and checks that the leadership comes to rest. */
  readonly priorities?: boolean;
  /** Faults to add to those drawn from the seed, each with the mean time between two occurrences. */
  readonly always?: ReadonlyMap<FaultKind | DamageKind, number>;
  /** Opens the store of each member. By default, the in-memory backend is used. */
  readonly openStore?: OpenSimulatedStore | undefined;
  /** Receives each line of the trace as it is produced. */
  readonly print?: (line: string) => void;
}

export interface SimulationResult {
  readonly seed: number;
  readonly options: SimulationOptions;
  readonly traceHash: string;
  readonly statistics: Statistics;
  readonly simulatedMs: number;
  /** The violation that the simulation found, or undefined if it passed. */
  readonly violation: Violation | undefined;
  /** The last lines of the trace. */
  readonly lines: readonly string[];
}

/** Runs one simulation. A violation is returned in the result, and does not reject the promise. */
export function simulate(
  seed: number,
  settings: SimulationSettings = {},
): Promise<SimulationResult> {
  return new Simulation(seed, settings).run();
}

class Simulation {
  readonly #options: SimulationOptions;
  readonly #timeline: Timeline = new Timeline();
  readonly #trace: Trace;
  readonly #chance: Chance;
  readonly #network: Network;
  readonly #fleet: Fleet;
  readonly #churn: Churn;
  readonly #history: History = new History();
  readonly #log: LogChecker = new LogChecker();
  readonly #hashes: HashChecker;
  readonly #faults: Faults;
  readonly #damage: DiskDamage;
  /** Undefined in a simulation without `--autopilot`. */
  readonly #repairs: Repairs | undefined;
  readonly #clients: readonly Client[];
  readonly #watchers: readonly Watcher[];
  readonly #lockers: readonly Locker[];
  readonly #connections: Connections;
  /** The simulated administrator, or undefined in a simulation without users. */
  readonly #administrator: Administrator | undefined;
  /** The operator who switches features, or undefined in a simulation without feature switches. */
  readonly #featureOperator: FeatureOperator | undefined;
  /** Undefined in a simulation without quotas. */
  readonly #quotaOperator: QuotaOperator | undefined;
  /** Undefined in a simulation without the careless operator. */
  readonly #operator: CarelessOperator | undefined;
  readonly #foundings: FoundingChecker;
  /** The cluster's ID, once the backup has files of it. */
  #backedUpId: bigint | undefined;
  readonly #statistics: Statistics = new Statistics();
  readonly #observer: Actor = new Actor('observer');
  readonly #sabotage: Sabotage | undefined;
  /** Switches the members' detection of damage on again, if a planted defect runs without it. */
  readonly #restoreDetection: (() => void) | undefined;
  readonly #openStore: OpenSimulatedStore | undefined;
  #calm = false;

  constructor(seed: number, settings: SimulationSettings) {
    const { overrides, defect, always = new Map(), openStore, print } = settings;
    this.#openStore = openStore;
    const sabotage = defect?.install();
    this.#sabotage = sabotage;
    // Detection would stop a member with any other defect before the check that the defect is meant to prove.
    const isAboutDetection = defect && defect.overrides.damageEveryMs !== undefined;
    this.#restoreDetection = isAboutDetection === false ? noDetection() : undefined;
    const chance = new Chance(seed);
    this.#chance = chance;
    this.#trace = new Trace(print);
    // With a planted defect, lockers, feature switches, quotas and busy members are off unless the defect asks for them, so that its known
    // seeds keep catching it.
    const asked = {
      ...(defect && {
        paces: [QUIET],
        lockers: 0,
        featureSwitchEveryMs: 0,
        quotaEveryMs: 0,
        breaksMinority: false,
      }),
      ...defect?.overrides,
      ...overrides,
    };
    const undamaged = asked.faultEveryMs && { damageEveryMs: new Map<DamageKind, number>() };
    const equal = drawOptions(seed, chance.fork());
    const usual = settings.priorities === true ? withPriorities(equal, chance.fork()) : equal;
    const sick = settings.sickness === true ? withSickness(usual, chance.fork()) : usual;
    const drawn = settings.autopilot === true ? withAutopilot(sick, chance.fork()) : sick;
    this.#options = withFaults({ ...drawn, ...undamaged, ...asked }, always);
    const { network } = this.#options;
    this.#network = new Network(this.#timeline, chance.fork(), this.#trace, network, sabotage);
    this.#hashes = new HashChecker((violation) => {
      this.#timeline.fail(violation);
    });
    this.#fleet = new Fleet(this.#founders, this.#log.membership, (index) => this.#machine(index));
    this.#fleet.repair = () => this.#log.features.repair;
    this.#foundings = new FoundingChecker(this.#fleet);
    this.#log.features.unprepared = () => {
      const older = this.#fleet.members.filter(({ isOlder }) => isOlder);
      return older.map(({ name }) => name);
    };
    this.#connections = new Connections(this.#timeline, this.#network, this.#trace, sabotage);
    const workload = new Workload(chance.fork(), this.#options.seed % 7 === 5);
    this.#clients = this.#makeClients(workload, sabotage);
    this.#watchers = this.#makeWatchers(workload, sabotage);
    const common = {
      timeline: this.#timeline,
      connections: this.#connections,
      fleet: this.#fleet,
      note: this.#note,
    };
    const faultsChance = chance.fork();
    this.#churn = new Churn({
      ...common,
      chance: chance.fork(),
      model: this.#log.membership,
      cutPowerSoon: (machine) => {
        this.#faults.cutPowerSoon(machine);
      },
    });
    const isRepairing = this.#options.config.autopilot === true;
    this.#repairs = isRepairing ? new Repairs({ ...common, log: this.#log }) : undefined;
    this.#damage = new DiskDamage({
      ...common,
      log: this.#log,
      repairs: this.#repairs,
      chance: faultsChance,
      network: this.#network,
      churn: this.#churn,
    });
    this.#faults = new Faults({
      ...common,
      damage: this.#damage,
      chance: faultsChance,
      network: this.#network,
      churn: this.#churn,
      options: this.#options,
      hashes: this.#hashes,
      burst: (machine, count) => {
        this.#note(`${count} requests go to ${machine.name} at once`);
        this.#clients[0]?.burst(machine, count);
      },
    });
    this.#administrator = this.#makeAdministrator();
    this.#connections.credentials = this.#administrator;
    this.#lockers = this.#makeLockers(workload);
    this.#featureOperator = this.#makeFeatureOperator();
    this.#operator = this.#makeOperator();
    const { quotaEveryMs: everyMs = 0 } = this.#options;
    const { features } = this.#log;
    this.#quotaOperator =
      everyMs === 0
        ? undefined
        : new QuotaOperator({ ...common, chance: chance.fork(), features, everyMs });
  }

  get #founders(): number {
    return this.#options.operator?.foundsAlone === true ? 1 : this.#options.machines;
  }

  async run(): Promise<SimulationResult> {
    let violation: Violation | undefined;
    try {
      await this.#phases();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      violation = error;
    } finally {
      this.#restoreDetection?.();
      this.#sabotage?.remove?.();
    }
    const { counts } = this.#faults;
    this.#statistics.finish(this.#log, this.#history, counts, this.#founders);
    this.#statistics.foundedAgain = this.#foundings.gaps;
    const { arrived, damaged } = this.#network.snapshotCounts;
    this.#statistics.transfers = arrived;
    this.#statistics.transfersDamaged = damaged;
    this.#statistics.changesRejected = this.#churn.refused;
    this.#statistics.disksLost = this.#churn.disksLost;
    this.#statistics.disksDamaged = this.#damage.counts.injected;
    for (const [kind, count] of this.#damage.kinds) this.#statistics.damages.set(kind, count);
    this.#statistics.damageFound = this.#damage.counts.found;
    this.#statistics.storesRepaired = this.#repairs?.counts.stores ?? 0;
    this.#statistics.logsRepaired = this.#repairs?.counts.logs ?? 0;
    this.#statistics.featureSwitches = this.#log.features.switches;
    this.#statistics.logPurges = this.#log.features.purges;
    this.#statistics.usersChanged = this.#log.auth.changes;
    this.#statistics.entriesForbidden = this.#log.auth.refused;
    const { counts: rules, recounts } = this.#log.model.quotas;
    this.#statistics.quotaRefusals = rules.refusedForBytes + rules.refusedForKeys;
    this.#statistics.quotaRecounts = recounts;
    return {
      seed: this.#options.seed,
      options: this.#options,
      traceHash: this.#trace.hash,
      statistics: this.#statistics,
      simulatedMs: this.#timeline.nowMs,
      violation,
      lines: this.#trace.lines,
    };
  }

  async #phases(): Promise<void> {
    const { safetyMs } = this.#options;
    for (const machine of this.#fleet.members) machine.start();
    const outbreaks = await this.#beginSickness();
    for (const client of this.#clients) void client.run();
    for (const watcher of this.#watchers) watcher.start();
    for (const locker of this.#lockers) void locker.run();
    this.#faults.start();
    this.#administrator?.start();
    this.#featureOperator?.start();
    this.#quotaOperator?.start();
    this.#operator?.start();
    await this.#timeline.run(this.#timeline.nowMs + safetyMs);
    outbreaks?.stop();
    this.#statistics.outbreaks = outbreaks?.count ?? 0;
    this.#calmDown();
    await this.#damage.settle();
    this.#operator?.leave();
    const end = await this.#recovery().run();
    if (end === 'quorumLost') this.#statistics.quorumsLost += 1;
    this.#judge(end);
    const { priorities, config } = this.#options;
    if (end === 'recovered' && priorities !== undefined)
      await awaitRestingLeader(this.#timeline, this.#fleet, config.leaderProbationMs ?? 60_000);
    await this.#damageMajority();
    await this.#damageSimultaneously();
    if (end === 'recovered') await this.#breakMinority();
  }

  /** Runs the trial of availability, on a calm network with fast disks, and then lets members fall sick at random. */
  async #beginSickness(): Promise<Outbreaks | undefined> {
    const { outbreakEveryMs, config, network, syncMs } = this.#options;
    const [client] = this.#clients;
    if (outbreakEveryMs === undefined || client === undefined) return undefined;
    const parts = {
      timeline: this.#timeline,
      chance: this.#chance.fork(),
      network: this.#network,
      fleet: this.#fleet,
      note: this.#note,
    };
    const { stepAside: stepsAside = false, preVote: hasPreVote = true } = config;
    this.#network.conditions = CALM_NETWORK;
    for (const machine of this.#fleet.members) machine.syncMs = [1, 3];
    await new AvailabilityTrial({ ...parts, client, stepsAside, hasPreVote }).run();
    this.#network.conditions = network;
    for (const machine of this.#fleet.members) machine.syncMs = syncMs;
    const outbreaks = new Outbreaks(parts);
    outbreaks.start(outbreakEveryMs);
    return outbreaks;
  }

  async #damageMajority(): Promise<void> {
    if (this.#repairs === undefined || this.#options.damagesMajority !== true) return;
    this.#note('a majority is to be damaged');
    const isChecked = await damageMajority({
      timeline: this.#timeline,
      chance: this.#chance,
      fleet: this.#fleet,
      log: this.#log,
      damage: this.#damage,
      repairs: this.#repairs,
    });
    if (isChecked) this.#statistics.majoritiesDamaged += 1;
  }

  async #damageSimultaneously(): Promise<void> {
    if (this.#repairs !== undefined || this.#options.damagesSimultaneously !== true) return;
    this.#note('several stores are to be damaged at once');
    await damageSimultaneously({
      timeline: this.#timeline,
      chance: this.#chance,
      fleet: this.#fleet,
      damage: this.#damage,
      network: this.#network,
    });
  }

  async #breakMinority(): Promise<void> {
    const { breaksMinority, damagesMajority, damagesSimultaneously } = this.#options;
    if (breaksMinority !== true || damagesMajority === true || damagesSimultaneously === true)
      return;
    // A voter whose disk was lost is broken already.
    const { length } = this.#fleet.voters;
    if (length < 3 || length < this.#log.membership.voters.length) return;
    await breakMinority({
      timeline: this.#timeline,
      chance: this.#chance,
      network: this.#network,
      fleet: this.#fleet,
      connections: this.#connections,
      log: this.#log,
      note: this.#note,
    });
    this.#statistics.minoritiesBroken += 1;
  }

  #calmDown(): void {
    this.#note('calm');
    this.#calm = true;
    this.#faults.stop();
    this.#administrator?.stop();
    this.#featureOperator?.stop();
    this.#quotaOperator?.stop();
    this.#operator?.calmDown();
    for (const locker of this.#lockers) locker.stop();
    this.#network.conditions = CALM_NETWORK;
    this.#network.heal();
    const older = this.#fleet.members.filter(({ isOlder }) => isOlder);
    if (older.length > 0 && this.#chance.happens(0.7)) for (const each of older) each.upgrade();
  }

  #recovery(): Recovery {
    const changes = this.#options.faultEveryMs.has('churn');
    return new Recovery({
      timeline: this.#timeline,
      chance: this.#chance,
      network: this.#network,
      connections: this.#connections,
      fleet: this.#fleet,
      churn: changes ? this.#churn : { isSettled: true, settle: () => undefined },
      clients: this.#clients,
      watchers: this.#watchers,
      log: this.#log,
      hashes: this.#hashes,
      note: this.#note,
    });
  }

  #judge(end: RecoveryEnd): void {
    const rateMax = Math.max(...this.#fleet.all.map(({ clock }) => clock.rate));
    checkHistory(this.#history, this.#log, this.#timeline.nowMs);
    checkAccess(this.#history, this.#log, userOf);
    checkWatches(this.#history, this.#log, end === 'recovered');
    checkLeases(this.#history, this.#log, rateMax);
    checkLocks(this.#history.locks, this.#log, LINE);
    if (end === 'recovered') {
      checkLeasesGone(this.#log);
      this.#checkFeatures();
      if (this.#log.model.quotas.isCounting) {
        throw new Violation('liveness', 'progress', 'a quota is never counted');
      }
    }
  }

  /**
   * Checks that all members agree on features and revision times, and that a configured feature is enabled if all
   * members support it.
   */
  #checkFeatures(): void {
    const { features, membership } = this.#log;
    const { members } = this.#fleet;
    for (const { name, backend } of members) features.compareTimes(name, backend);
    const { stored } = features;
    if (stored !== undefined && members.length === membership.members.length) {
      const wantsTimes = members.some(({ config }) => (config.revisionTimesIntervalMs ?? 0) > 0);
      const isDisabled = stored.disabled.includes(revisionTimes.name);
      const isUnused = !isDisabled && !features.isEnabled(revisionTimes.name);
      if (stored.purgeIndex > 0 || (isUnused && wantsTimes)) {
        throw new Violation('liveness', 'progress', 'the last switch of a feature never completes');
      }
      if (isDisabled && !features.isEnabled(quotas.name)) checkPurged(members, Infinity);
    }
    if (features.isRaised) this.#statistics.formatsRaised += 1;
    else if (
      (this.#options.config.revisionTimesIntervalMs ?? 0) > 0 &&
      members.length === membership.members.length &&
      members.every(({ isOlder }) => !isOlder)
    ) {
      throw new Violation('liveness', 'progress', 'all members know a feature that stays off');
    }
  }

  #machine(index: number): Machine {
    const { clockRates, operator, upgrades, config, commitBatchesMax, syncMs } = this.#options;
    const { featureSwitchEveryMs = 0, priorities, paces } = this.#options;
    const initialCluster: MemberConfig['initialCluster'] = Array.from(
      { length: this.#founders },
      (_, n) => ({ name: machineName(n), peerUrls: [peerUrlOf(n)] }),
    );
    const machine = new Machine({
      index,
      timeline: this.#timeline,
      chance: this.#chance.fork(),
      clockRate: clockRates[index % clockRates.length] ?? 1,
      pace: paces[index % paces.length] ?? QUIET,
      isOlder: index < Math.min(this.#founders, upgrades?.olderMachines ?? 0),
      config: {
        ...(featureSwitchEveryMs > 0 && { revisionTimesIntervalMs: 200 }),
        ...config,
        ...(priorities && { leaderPriority: priorities[index % priorities.length] ?? 0 }),
        initialCluster,
      },
      commitBatchesMax,
      hasInitialState: this.#options.hasInitialState === true,
      sabotage: this.#sabotage,
      openStore: this.#openStore,
      listener: {
        note: this.#note,
        logged: (from, _, message, fields) => {
          this.#damage.logged(from, message, fields);
          this.#statistics.logged(message);
        },
        gone: () => {
          this.#network.processGone(index);
        },
        ended: (ended, error) => {
          this.#ended(ended, error);
        },
        setAside: (damaged, lost) => {
          this.#repairs?.setAside(damaged, lost);
          if (lost === 'log') this.#foundings.discarded(damaged);
        },
      },
      transport: (process) => this.#network.transport(process),
      bootstrap: (process) => {
        const network = this.#network.bootstrap(process);
        return operator === undefined ? network : this.#foundings.watch(process, network);
      },
      toJoin: () => this.#fleet.initialCluster(),
      witness: (process) => ({
        applied: (entries, changes) => {
          this.#seen(process, entries, changes);
        },
      }),
    });
    machine.syncMs = syncMs;
    if (operator?.hasBackup === true) machine.backup = { clusterId: () => this.#backedUpId };
    return machine;
  }

  #seen(process: Process, entries: readonly Entry[], changes: readonly RequestResult[]): void {
    const { machine, actor, member } = process;
    const last = entries.at(-1);
    if (last === undefined) return;
    machine.applied = last.index;
    if (changes.length > 0) this.#backedUpId ??= member?.view().clusterId;
    machine.appliedMax = Math.max(machine.appliedMax, last.index);
    try {
      // An altered value can change the outcome of a transaction.
      const compared = machine.damage?.kind === 'alteration' ? [] : changes;
      this.#log.applied(actor.name, entries, compared, this.#timeline.nowMs);
      this.#log.features.compareFormat(actor.name, machine.backend, last.index);
      this.#log.features.compareStored(actor.name, machine.backend, last.index);
      this.#log.auth.compare(actor.name, machine.backend, last.index);
      if (member !== undefined && machine.damage?.kind !== 'alteration') {
        this.#log.model.quotas.compare(actor.name, member, last.index);
      }
      if (member !== undefined && entries.some(({ type }) => type !== 'normal')) {
        this.#log.membership.compare(actor.name, last.index, member.peerApi.members());
      }
    } catch (error) {
      // The member's witness must not throw. Record the violation instead, which ends the simulation after this event.
      if (!(error instanceof Violation)) throw error;
      this.#timeline.fail(error);
    }
  }

  #ended(machine: Machine, error: Error): void {
    if (this.#damage.ended(machine, error) || this.#repairs?.ended(machine, error) === true) return;
    if (this.#operator?.ended(machine, error) === true) return;
    if (this.#repairs?.mayExit(machine, error) === true) {
      this.#restart(machine, error);
      return;
    }
    const isJoining = machine.joins && machine.process?.member === undefined;
    const code = error instanceof MemberError ? error.code : undefined;
    // A removed member on the older release may exit at a later entry that it does not know, before it learns of its
    // removal.
    const isGone = machine.isOlder && machine.standing === 'removed';
    if (code === 'removed' || isGone) this.#endedAsRemoved(machine);
    // A join can fail because the membership has changed or the peers do not respond. Restart the member with the
    // current member list.
    else if (isJoining && code === 'bootstrap_failed') this.#restart(machine, error);
    else if (machine.isDiskToBlame(error)) {
      this.#statistics.diskFailures += 1;
      this.#restart(machine, error);
    } else {
      const { cause } = error;
      const text = `${machine.name}: ${error.message}${cause instanceof Error ? ` (${cause.message})` : ''}`;
      const check = machine.process?.member === undefined ? 'start' : 'member-ended';
      this.#timeline.fail(new Violation('crash', check, text, { cause: error }));
    }
  }

  /** Handles a member that exited as removed. That is a violation unless the log has really removed it. */
  #endedAsRemoved(machine: Machine): void {
    const { memberId, name } = machine;
    if (memberId === undefined || !this.#log.membership.isRemoved(memberId)) {
      const text = `${name} ends as if it had been removed`;
      this.#timeline.fail(new Violation('crash', 'membership', text));
      return;
    }
    this.#statistics.endedAsRemoved += 1;
    machine.kill('it was removed');
  }

  #restart(machine: Machine, error: Error): void {
    machine.kill(error.message);
    this.#timeline.after(this.#chance.waitMs(RESTART_MS), this.#observer, () => {
      machine.diskIsFaulty = machine.diskIsFaulty && !this.#calm;
      if (machine.standing === 'member') machine.start();
    });
  }

  #makeOperator(): CarelessOperator | undefined {
    const { operator: options, machines, config } = this.#options;
    if (options === undefined || this.#repairs === undefined) return undefined;
    const operator = new CarelessOperator({
      options,
      machines,
      isStrict: config.strictFounding === true,
      timeline: this.#timeline,
      chance: this.#chance.fork(),
      network: this.#network,
      fleet: this.#fleet,
      log: this.#log,
      foundings: this.#foundings,
      churn: this.#churn,
      damage: this.#damage,
      cutPowerSoon: (machine) => {
        this.#faults.cutPowerSoon(machine);
      },
      count: (action) => {
        this.#statistics.acted(action);
      },
      note: this.#note,
    });
    this.#network.started = (process, id) => {
      operator.started(process, id);
    };
    this.#repairs.findOperatorWork = () => operator.findWork();
    return operator;
  }

  #makeAdministrator(): Administrator | undefined {
    const { users, clients } = this.#options;
    if (users === undefined) return undefined;
    return new Administrator({
      timeline: this.#timeline,
      chance: this.#chance.fork(),
      fleet: this.#fleet,
      model: this.#log.auth,
      connections: this.#connections,
      clients: Array.from({ length: clients }, (_, n) => `c${n}`),
      everyMs: users.everyMs,
      note: this.#note,
    });
  }

  #makeFeatureOperator(): FeatureOperator | undefined {
    const { featureSwitchEveryMs: everyMs = 0 } = this.#options;
    if (everyMs === 0) return undefined;
    // A member that joins during a purge cuts its log by itself, but the others need not wait for it. So it is checked
    // only at the end of the simulation.
    let awaited = new Set<MemberId>();
    const { features, membership } = this.#log;
    features.purgeBegan = () => {
      awaited = new Set(membership.members.map(({ id }) => id));
    };
    features.purged = (index) => {
      const machines = this.#fleet.members.filter(
        ({ memberId, damage }) =>
          memberId !== undefined && awaited.has(memberId) && damage === undefined,
      );
      checkPurged(machines, index);
    };
    return new FeatureOperator({
      timeline: this.#timeline,
      chance: this.#chance.fork(),
      fleet: this.#fleet,
      connections: this.#connections,
      everyMs,
      note: this.#note,
    });
  }

  #makeClients(workload: Workload, sabotage: Sabotage | undefined): readonly Client[] {
    const { clients, thinkMs } = this.#options;
    return Array.from(
      { length: clients },
      (_, n) =>
        new Client({
          name: `c${n}`,
          timeline: this.#timeline,
          chance: this.#chance.fork(),
          workload,
          connections: this.#connections,
          history: this.#history,
          fleet: this.#fleet,
          thinkMs,
          sabotage,
        }),
    );
  }

  #makeLockers(workload: Workload): readonly Locker[] {
    return Array.from({ length: this.#options.lockers ?? 0 }, (_, n) => {
      return new Locker({
        name: `l${n}`,
        workload,
        answers: this.#history.locks,
        timeline: this.#timeline,
        chance: this.#chance.fork(),
        connections: this.#connections,
        fleet: this.#fleet,
      });
    });
  }

  #makeWatchers(workload: Workload, sabotage: Sabotage | undefined): readonly Watcher[] {
    return Array.from({ length: this.#options.watchers }, (_, n) => {
      const record = { name: `w${n}`, watches: [] };
      this.#history.watchers.push(record);
      return new Watcher({
        timeline: this.#timeline,
        chance: this.#chance.fork(),
        connections: this.#connections,
        fleet: this.#fleet,
        request: workload.watch(),
        record,
        headerRevision: () => workload.revision,
        sabotage,
      });
    });
  }

  readonly #note = (text: string): void => {
    this.#trace.line(this.#timeline.nowMs, text);
  };
}
