/**
 * Knows at any time why the daemon does not serve clients, from the moment that its sockets are open. Health checks, `/_kv/waiting` and
 * the metrics read it. The steps of a start report to it, and a loaded member is asked.
 */
import type { Member } from '@kv/member';
import type { MemberConfig, MemberHealth, StartProgress } from '@kv/member';
import { redactUrls } from '@kv/wire';
import type { HealthSource, HealthView } from '../http/health.js';
import { describeProgress, type WaitingSource } from '../http/waiting.js';

const WITHOUT_MEMBER: HealthView = { leaderId: 0n, isLearner: false, alarms: [] };

export class StartStatus implements WaitingSource, HealthSource {
  readonly name: string;
  readonly peerUrls: readonly string[];
  #reported: () => StartProgress;
  #member: Member | undefined;
  #isServing = false;
  #repair: { readonly reason: string; readonly isPending: boolean } | undefined;

  constructor({ name, initialAdvertisePeerUrls }: MemberConfig) {
    this.name = name;
    this.peerUrls = initialAdvertisePeerUrls.map(redactUrls);
    this.#reported = () => ({ phase: 'starting', reason: 'it examines its data directory' });
  }

  /** Records the current step. A function is called for each request, so that it can measure the progress. */
  readonly report = (progress: StartProgress | (() => StartProgress)): void => {
    this.#reported = typeof progress === 'function' ? progress : () => progress;
  };

  /** From now on the member's own reasons come first. `phase` is the one in which a member that has none is, until it serves. */
  started(member: Member, phase: StartProgress['phase']): void {
    const isRepaired = this.#reported().phase === 'repairing';
    this.#member = member;
    const { memberId } = member.view();
    // The view reads the store, which is closed while a member that has failed to start is shutting down.
    const isLearner = (): boolean =>
      member.peerApi.members().some((each) => each.id === memberId && each.isLearner);
    this.report(() => ({
      phase: isRepaired ? 'repairing' : phase,
      reason: isLearner()
        ? 'it catches up with the leader, and waits to be promoted to a voter'
        : 'it catches up with the leader',
    }));
  }

  serving(): void {
    this.#isServing = true;
  }

  /** Records what has become of the request for a repair that a member makes once it has withdrawn. */
  repairOfWithdrawn(reason: string, isPending: boolean): void {
    this.#repair = { reason, isPending };
  }

  progress(): StartProgress | undefined {
    const progress = this.#find();
    if (progress === undefined) return undefined;
    const { reason, hint } = progress;
    return { ...progress, reason: redactUrls(reason), hint: hint && redactUrls(hint) };
  }

  view(): HealthView {
    return this.#member?.view() ?? WITHOUT_MEMBER;
  }

  linearizableRead(signal: AbortSignal): Promise<void> {
    // Fail at once, because a probe would give up before the read times out.
    if (this.#member === undefined || this.progress() !== undefined) {
      return Promise.reject(new Error('the member does not serve clients'));
    }
    if (this.#member.context().follower.driver?.isStopped === true) {
      // The reason may name a key, and health checks need no login.
      return Promise.reject(new Error('the follower has stopped following; kvctl trial says why'));
    }
    // A read that began just before the member noticed its trouble would outlast the probe.
    const unready = new AbortController();
    const stop = this.#member.onHealthChange(({ isReady, cause = '', reason }) => {
      if (!isReady) unready.abort(new Error(`${cause}: ${reason}`));
    });
    return this.#member.linearizableRead(AbortSignal.any([signal, unready.signal])).finally(stop);
  }

  health(): MemberHealth | undefined {
    return this.#isServing ? this.#member?.health() : undefined;
  }

  obstacle(): string | undefined {
    const progress = this.progress();
    return progress && describeProgress(progress);
  }

  #find(): StartProgress | undefined {
    const own = this.#member && this.#member.startProgress();
    if (own?.phase === 'withdrawn') {
      // The hint stays that of the member: whatever the repair waits for, the snapshot comes first.
      if (this.#repair === undefined) return own;
      const { reason, isPending } = this.#repair;
      return { ...own, reason: `${own.reason}; ${reason}`, awaitsRepair: isPending };
    }
    // A member that has served keeps serving without a leader, as etcd does.
    if (this.#isServing) return undefined;
    const reported = this.#reported();
    if (own === undefined) return reported;
    return reported.phase === 'repairing' ? { ...own, phase: 'repairing' } : own;
  }
}
