/**
 * On the leader, enables the configured features that older releases lack, once every member has announced that it
 * supports them. That includes learners and members that are unreachable. Until then the cluster runs without the
 * feature, and a log line names the members that it waits for. A feature that an operator has disabled stays disabled.
 */
import { hexOf, PeriodicTask, type Clock, type Logger } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import type { Term } from '@kv/raft';
import type { MemberId } from '../../ports/ids.js';
import type { MemberRecord } from '../../ports/member-record.js';
import type { Proposer } from '../../replication/proposer.js';
import { encodeNumber } from '../../requests/feature-codec.js';
import {
  featuresUsedIn,
  isDisabledIn,
  isReadyFor,
  releaseWith,
  type Feature,
  type FeatureSource,
  type SwitchableFeature,
} from '../../requests/features.js';
import { logIgnoredFlag } from './feature-log.js';

const CHECK_INTERVAL_MS = 1000;
/**
 * How long the leader waits before it warns about members that lack a feature. The members of a cluster do not all
 * start, or connect, in the same second.
 */
const WARN_AFTER_MS = 5000;

export interface FeatureMonitorParts {
  /** The features that this member's configuration asks to enable. */
  readonly wanted: readonly SwitchableFeature[];
  readonly store: FeatureSource & Pick<MvccStore, 'newestFormat'>;
  /** Returns all members except this one. */
  readonly others: () => readonly MemberRecord[];
  /** Returns the features that a member has announced, or undefined if nothing has been received from it yet. */
  readonly featuresOf: (id: MemberId) => readonly string[] | undefined;
  /** Returns the current term if this member is the leader, and undefined otherwise. */
  readonly leaderTerm: () => Term | undefined;
  readonly proposer: Proposer;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class FeatureMonitor {
  readonly #parts: FeatureMonitorParts;
  readonly #task: PeriodicTask;
  #proposed = false;
  /**
   * The monotonic time at which this leader began to wait for members that lack a feature. Undefined while it is not
   * waiting.
   */
  #waitingSinceMs: number | undefined;
  /** The members that a warning has already named, so that the warning is not repeated. */
  readonly #named = new Set<MemberId>();
  /** The configured features that were found disabled at the previous check, and have therefore been warned about. */
  #ignored: readonly SwitchableFeature[] = [];

  constructor(parts: FeatureMonitorParts) {
    this.#parts = parts;
    this.#task = new PeriodicTask(parts.clock);
  }

  start(): void {
    if (this.#parts.wanted.length === 0) return;
    this.logIgnoredFlags();
    this.#task.every(CHECK_INTERVAL_MS, () => {
      this.check();
    });
  }

  /**
   * Proposes to enable the next configured feature if all members support it. Runs periodically, and right after this
   * member has applied its first entry as leader.
   */
  check(): void {
    const { wanted, store, leaderTerm, others } = this.#parts;
    const term = leaderTerm();
    const next = wanted.find(
      (feature) =>
        term !== undefined &&
        feature.storeFormat <= store.newestFormat &&
        (feature.needsPeers !== true || others().length > 0) &&
        !isReadyFor(store, feature) &&
        !isDisabledIn(store, feature),
    );
    if (term === undefined || next === undefined) {
      this.#waitingSinceMs = undefined;
      return;
    }
    const lacking = this.lacking(next);
    if (lacking.length > 0) this.#wait(next, lacking);
    else if (!this.#proposed) this.#turnOn(next, term);
  }

  /**
   * Returns the other members that have not announced support for this feature, or for one of the features already in
   * use.
   */
  lacking({ name: wanted }: Feature): readonly MemberRecord[] {
    const { store, others, featuresOf } = this.#parts;
    const needed = [...featuresUsedIn(store), wanted];
    return others().filter(({ id }) => {
      const known = featuresOf(id) ?? [];
      return needed.some((name) => !known.includes(name));
    });
  }

  /**
   * Warns once about each flag that asks for a disabled feature: at start-up, or when the feature is disabled later.
   */
  logIgnoredFlags(): void {
    const { wanted, store, logger } = this.#parts;
    const ignored = wanted.filter((feature) => isDisabledIn(store, feature));
    for (const feature of ignored)
      if (!this.#ignored.includes(feature)) logIgnoredFlag(logger, feature);
    this.#ignored = ignored;
  }

  close(): void {
    this.#task.close();
  }

  #isSupportedByAll(feature: Feature): boolean {
    const isHere = feature.storeFormat <= this.#parts.store.newestFormat;
    return isHere && this.lacking(feature).length === 0;
  }

  #turnOn(feature: SwitchableFeature, term: Term): void {
    const { proposer } = this.#parts;
    const { turnOnField, extension } = feature;
    const { storeFormat } = extension && this.#isSupportedByAll(extension) ? extension : feature;
    this.#proposed = true;
    const ended = (): void => {
      this.#proposed = false;
    };
    // Propose only in the current term. By a later term the membership may have changed, and a new member may lack the
    // feature.
    proposer.propose(
      proposer.draft(turnOnField, encodeNumber(storeFormat)),
      { applied: ended, failed: ended },
      term,
    );
  }

  #wait({ name }: Feature, lacking: readonly MemberRecord[]): void {
    const { clock, logger } = this.#parts;
    const nowMs = clock.monotonicMs();
    this.#waitingSinceMs ??= nowMs;
    if (nowMs - this.#waitingSinceMs < WARN_AFTER_MS) return;
    if (lacking.every(({ id }) => this.#named.has(id))) return;
    for (const { id } of lacking) this.#named.add(id);
    logger.log('warn', 'a feature waits for members that do not know it', {
      feature: name,
      'waits-for': lacking.map((member) => `${member.name} (${hexOf(member.id)})`),
      hint: `start them with ${releaseWith([name])}, or remove them; the feature then turns on by itself`,
    });
  }
}
