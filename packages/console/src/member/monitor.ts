/** Observes the member for as long as a session lasts, so that the charts have a past when the user returns to them. */
import type { Diagnosis } from '@kv/ctl/browser';
import { Cell } from '../data/cell.js';
import { nowMs, repeat } from '../data/clock.js';
import { diagnosisOf } from './diagnosis.js';
import { observe, type Observation } from './observe.js';
import type { Session } from './session.js';
import { gapAt, pointOf, readingOf, type Point, type Reading } from './traffic.js';

const INTERVAL_MS = 2000;
/** While no view shows the observations, they are made this much less often. */
const BACKGROUND_INTERVAL_MS = 10_000;
const CHART_MS = 600_000;

export interface Report {
  readonly observation: Observation;
  readonly diagnosis: Diagnosis;
  readonly points: readonly Point[];
  /** Rises with each change of users or roles. Undefined without metrics. */
  readonly authRevision: number | undefined;
}

export class Monitor {
  readonly report = new Cell<Report | undefined>(undefined);
  /** Set while a view shows the observations. */
  isShown = false;
  readonly #session: Session;
  #previous: Observation | undefined;
  #reading: Reading | undefined;
  #points: readonly Point[] = [];
  #authRevision: number | undefined;

  constructor(session: Session) {
    this.#session = session;
    let run = this.#start();
    let { id, hasLeader, alarms } = session.status.value;
    // An observation of a member that has gone or lost its leader ends only by a timeout, so it is not waited for.
    // The notice of an alarm sends the user to the findings, so they must not be older than the alarm.
    session.status.subscribe(() => {
      const status = session.status.value;
      const hasMoved = status.id !== id && session.kvctl.value !== undefined;
      if (!hasMoved && status.hasLeader === hasLeader && status.alarms.length === alarms.length)
        return;
      ({ id, hasLeader, alarms } = status);
      this.#previous = undefined;
      if (hasMoved) this.report.set(undefined);
      run.abort();
      run = this.#start();
    });
  }

  #start(): AbortController {
    const run = new AbortController();
    const signal = AbortSignal.any([run.signal, this.#session.closed]);
    void repeat(() => this.#tick(signal), INTERVAL_MS, signal);
    return run;
  }

  async #tick(signal: AbortSignal): Promise<void> {
    if (this.#session.link.value !== 'connected') {
      if (this.#previous !== undefined) this.#addPoint(gapAt(nowMs()));
      // The member may come back with other flags.
      this.#previous = undefined;
      return;
    }
    if (!this.isShown && nowMs() - (this.#previous?.timeMs ?? 0) < BACKGROUND_INTERVAL_MS) return;
    const observation = await observe(this.#session, this.#previous);
    const { families, timeMs, sample } = observation;
    // kvctl has moved to another member during the observation. The checks would take the two for a load balancer.
    const isMixed =
      this.#session.kvctl.value !== undefined &&
      (sample.metrics.value?.id ?? sample.status.value?.id) !== sample.status.value?.id;
    if (signal.aborted || isMixed) return;
    const reading = sample.metrics.value && readingOf(families, timeMs);
    // A member that has just gone would otherwise be reported as a cluster without a quorum.
    if (sample.metrics.failure?.kind === 'unreachable' && observation.members.failure) return;
    const hasRestarted = reading?.startedAt !== (this.#reading ?? reading)?.startedAt;
    this.#addPoint(reading === undefined ? gapAt(timeMs) : pointOf(this.#reading, reading));
    const diagnosis = diagnosisOf([
      { url: this.#session.memberUrl, before: this.#previous ?? observation, now: observation },
    ]);
    this.#reading = reading;
    this.#previous = hasRestarted ? undefined : observation;
    const authRevision = families.get('etcd_debugging_auth_revision')?.[0]?.value;
    this.report.set({ observation, diagnosis, points: this.#points, authRevision });
    await this.#followGrants(authRevision);
  }

  #addPoint(point: Point): void {
    const isKept = ({ timeMs }: Point): boolean =>
      timeMs > point.timeMs - CHART_MS && timeMs < point.timeMs;
    this.#points = [...this.#points.filter(isKept), point];
  }

  /** Reading roles goes through the Raft log, so they are read again only after users or roles have changed. */
  async #followGrants(authRevision: number | undefined): Promise<void> {
    if (authRevision === this.#authRevision) return;
    try {
      await this.#session.reloadGrants();
      this.#authRevision = authRevision;
    } catch {
      // The next observation tries again.
    }
  }
}
