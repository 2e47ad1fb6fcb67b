/**
 * The steps of a follower's promotion. `DESIGN.md` in this folder argues why they lose no acknowledged write.
 *
 * Each step starts from the stored record, and what a crash forgets only makes it more careful. So a crash or a second caller at any
 * point only repeats work.
 */
import type { CheckResult } from '@kv/base/preflight';

/** What the follower has stored about its promotion. */
export interface PromotionRecord {
  readonly type: 'prepared' | 'promoted';
  /** The revision at which the hashes were equal, or the last one that came from the source. */
  readonly revision: number;
  readonly bump: number;
  readonly timeMs: number;
}

/** Clients count as stopped when the source has accepted no write of theirs for this long. */
const QUIET_MS = 2000;
/** A preparation lapses after this time. Otherwise an abandoned one would let a later disaster pass for a planned promotion. */
export const PREPARATION_MS: number = 15 * 60_000;
/** The source counts as stopped when this many probes in a row find no member, so that a member that restarts at once is noticed. */
const SILENT_PROBES = 4;
const PROBE_PAUSE_MS = 1000;
/** A command asks for the next step within a second. After this long, it was suspended, and has not watched the source meanwhile. */
export const STEP_PAUSE_MS_MAX = 10_000;

export interface PromotionPorts {
  readonly wallMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  /** The follower's own revision. */
  readonly revision: () => number;
  readonly record: () => PromotionRecord | undefined;
  /** Resolves once the record's log entry is applied. */
  readonly commit: (record: PromotionRecord, isAbandoned?: () => boolean) => Promise<void>;
  /** Whether a later revision holds anything but the deletions of keys with a lease. */
  readonly hasClientWritesAfter: (revision: number) => boolean;
  /** Why the follower has stopped following for good, or undefined. */
  readonly stopReason: () => string | undefined;
  /** Reads the source's revision linearizably, and resolves with it once the follower has applied it. */
  readonly catchUp: () => Promise<number>;
  /** Replaces the users, roles and leases with those of a new snapshot of the source. */
  readonly refresh: () => Promise<void>;
  /** Asks the source whether its users or roles have changed. It never rejects, because the source may have lost its quorum by now. */
  readonly checkUsers: () => Promise<void>;
  /** Whether the source is known to have other users or roles than the follower. */
  readonly areUsersStale: () => boolean;
  /** Returns the results of the checks for a promotion with this bump. */
  readonly check: (bump: number) => readonly CheckResult[];
  /** Compares the hashes of the follower and the source at a revision that is at least the source's present one. */
  readonly compare: () => Promise<{ readonly revision: number; readonly isEqual: boolean }>;
  /** Returns the client URLs of the source at which a member answers. */
  readonly probe: () => Promise<readonly string[]>;
}

export interface StepRequest {
  /** 0 for a planned promotion. */
  readonly bump: number;
  /** Whether the caller has asked for the step before this one too. */
  readonly continues: boolean;
  /** Whether the caller has gone. The follower is then not promoted. */
  readonly isAbandoned: () => boolean;
}

export type Progress =
  | { readonly phase: 'sourceUnread' | 'clientsWrite' | 'snapshotDue' | 'settling' }
  | {
      readonly phase: 'sourceAnswers';
      readonly answering: readonly string[];
      readonly revision: number;
    }
  | { readonly phase: 'promoted'; readonly record: PromotionRecord };

/** The promotion cannot go on. The message says why, and what to do. */
export class PromotionRefusal extends Error {}

const UNREAD = 'its revision was not read again after a restart or an interruption';
const RESTART_OR_GIVE_UP =
  'If the source can be started again, start it and repeat the command. Only if it is lost, use --source-lost';

export class Promotion {
  readonly #ports: PromotionPorts;
  #queue: Promise<unknown> = Promise.resolve();
  /** Whether a caller has been told that the snapshot comes next. It may take minutes, and the operator must not stop the source meanwhile. */
  #isAnnounced = false;
  /** Whether a step has reached the source's revision, and a command has watched the source ever since. */
  #hasCaughtUp = false;
  /** Whether the stored preparation was made since then. Changes of users and leases create no revision, so an earlier one may lack them. */
  #isPreparationWatched = false;
  /** The members that answered the last probe, and the time at which the last step ended. */
  #answering: readonly string[] = [];
  #stepEndedMs = -Infinity;

  constructor(ports: PromotionPorts) {
    this.#ports = ports;
  }

  /** Takes one step after those of earlier callers. Rejects with `PromotionRefusal`, or with the error of a port. */
  advance(request: StepRequest): Promise<Progress> {
    const step = this.#queue.then(() => this.#step(request));
    const ended = (): void => {
      this.#stepEndedMs = this.#ports.wallMs();
    };
    this.#queue = step.then(ended, ended);
    return step;
  }

  async #step(request: StepRequest): Promise<Progress> {
    const ports = this.#ports;
    const record = ports.record();
    if (record?.type === 'promoted') return { phase: 'promoted', record };
    const isPlanned = request.bump === 0;
    if (isPlanned) this.#refuseIfStopped();
    const refusal = ports.check(request.bump).find(({ outcome }) => outcome === 'refused');
    if (refusal !== undefined)
      throw new PromotionRefusal(`${refusal.cause}: ${refusal.remedy ?? ''}`);
    const revision = ports.revision();
    // While no command watched, the source may have served clients, even if it is stopped now.
    const pauseMs = Math.abs(ports.wallMs() - this.#stepEndedMs);
    if (!request.continues || pauseMs > STEP_PAUSE_MS_MAX) this.#forgetSource();
    for (let probes = 0; probes < SILENT_PROBES; probes++) {
      if (probes > 0) await ports.sleep(PROBE_PAUSE_MS);
      const answering = await ports.probe();
      // While a command watches, members only stop. One that has started may have served clients.
      if (answering.some((url) => !this.#answering.includes(url))) this.#forgetSource();
      this.#answering = answering;
      if (answering.length === 0) continue;
      return isPlanned ? this.#prepare(answering) : { phase: 'sourceAnswers', answering, revision };
    }
    if (isPlanned) {
      this.#refuseIfStopped();
      const obstacle = this.#findObstacle();
      if (obstacle !== undefined) {
        throw new PromotionRefusal(
          `no member of the source answers, and ${obstacle}, so the follower may lack its last writes. ${RESTART_OR_GIVE_UP}`,
        );
      }
    }
    // `revision` is from before the probes. If the follower has applied more since, it may have received more still.
    if (request.isAbandoned() || ports.revision() !== revision) return { phase: 'settling' };
    const promoted: PromotionRecord = {
      type: 'promoted',
      revision,
      bump: request.bump,
      timeMs: ports.wallMs(),
    };
    await ports.commit(promoted, request.isAbandoned);
    return { phase: 'promoted', record: ports.record() ?? promoted };
  }

  async #prepare(answering: readonly string[]): Promise<Progress> {
    const ports = this.#ports;
    // This fails while the follower reconnects, and if the operator has already stopped most members.
    this.#hasCaughtUp ||= await ports.catchUp().then(
      () => true,
      () => false,
    );
    if (!this.#hasCaughtUp) return { phase: 'sourceUnread' };
    if (this.#isPreparationWatched) await ports.checkUsers();
    if (this.#findObstacle() !== undefined) {
      const wasAnnounced = this.#isAnnounced;
      this.#isAnnounced = false;
      this.#isPreparationWatched = false;
      const revision = await ports.catchUp();
      if (!wasAnnounced) {
        await ports.sleep(QUIET_MS);
        if (await this.#haveClientsWritten(revision)) return { phase: 'clientsWrite' };
        this.#isAnnounced = true;
        return { phase: 'snapshotDue' };
      }
      await ports.refresh();
      const compared = await ports.compare();
      if (!compared.isEqual) {
        throw new PromotionRefusal(
          `the hashes of the follower and the source differ at revision ${compared.revision}. Keep the source running, and see \`kvctl trial\``,
        );
      }
      // The announcement may have been made to another caller long ago, so the quiet time is observed again.
      await ports.sleep(QUIET_MS);
      if (await this.#haveClientsWritten(revision)) return { phase: 'clientsWrite' };
      await ports.checkUsers();
      if (ports.areUsersStale()) return { phase: 'clientsWrite' };
      const timeMs = ports.wallMs();
      await ports.commit({ type: 'prepared', revision: compared.revision, bump: 0, timeMs });
      this.#isPreparationWatched = true;
    }
    return { phase: 'sourceAnswers', answering, revision: ports.record()?.revision ?? 0 };
  }

  #forgetSource(): void {
    this.#hasCaughtUp = false;
    this.#isPreparationWatched = false;
  }

  async #haveClientsWritten(since: number): Promise<boolean> {
    await this.#ports.catchUp();
    return this.#ports.hasClientWritesAfter(since);
  }

  /** Returns why the stored preparation does not allow a planned promotion now, or undefined if it does. */
  #findObstacle(): string | undefined {
    const { record, wallMs, hasClientWritesAfter, areUsersStale } = this.#ports;
    const prepared = record();
    if (prepared === undefined) return 'no promotion was prepared while it ran';
    if (Math.abs(wallMs() - prepared.timeMs) > PREPARATION_MS) {
      return `the promotion was prepared more than ${PREPARATION_MS / 60_000} minutes ago`;
    }
    if (hasClientWritesAfter(prepared.revision))
      return 'clients wrote to it after the promotion was prepared';
    if (areUsersStale()) return 'its users or roles changed after the promotion was prepared';
    if (this.#isPreparationWatched) return undefined;
    return this.#hasCaughtUp ? 'the new preparation was not completed' : UNREAD;
  }

  #refuseIfStopped(): void {
    const reason = this.#ports.stopReason();
    if (reason === undefined) return;
    throw new PromotionRefusal(
      `the follower has stopped following, so it is no copy of the source: ${reason}. To give up the source's data for the follower's, use --source-lost`,
    );
  }
}
