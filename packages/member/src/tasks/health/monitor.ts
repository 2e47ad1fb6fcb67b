/** Gathers the facts for the health machine, and carries out its verdicts. */
import { PeriodicTask, type Counter } from '@kv/base';
import type { MemberContext } from '../../context/context.js';
import type { Admission } from '../../pipeline/admission.js';
import type { MemberId } from '../../ports/ids.js';
import { HEALTHY, type MemberHealth } from '../../ports/member-health.js';
import type { Reader } from '../../replication/read-index-rounds.js';
import type { Facts, PeerResponse } from './facts.js';
import { describeHealth } from './health-metrics.js';
import { HealthMachine, isLinkCause } from './machine.js';
import { decodeHealthReport, HEALTH_PATH, type HealthReport } from './report.js';
import { thresholdsOf, type Thresholds } from './thresholds.js';

const NO_BODY = new Uint8Array(0);
const NO_READ: Reader = { ready: () => undefined, failed: () => undefined };
/** While a threshold is near, the machine runs this often in each interval. Followers then give up a leader at nearly the same time. */
const URGENT_STEPS = 5;
/** The machine does not judge a member that is starting, but the metrics must not call it healthy. */
const WITHOUT_LEADER = { state: 'degraded', cause: 'no-quorum', isAside: false } as const;

export class HealthMonitor {
  readonly #context: MemberContext;
  readonly #admission: Pick<Admission, 'setAside'>;
  readonly #limits: Thresholds;
  readonly #machine: HealthMachine;
  readonly #urgent: PeriodicTask;
  readonly #actions: Counter;
  readonly #listeners = new Set<(health: MemberHealth) => void>();
  readonly #responses = new Map<MemberId, PeerResponse>();
  readonly #asking = new Set<MemberId>();
  #health = HEALTHY;
  #isHandingOver = false;
  #testedLinkMs = -Infinity;
  #steppedMs = Infinity;
  /** Whether the last step found no other voter. */
  #isAlone = false;

  constructor(context: MemberContext, admission: Pick<Admission, 'setAside'>) {
    const { config, ports, storage, replica } = context;
    this.#context = context;
    this.#admission = admission;
    this.#limits = thresholdsOf(config);
    this.#machine = new HealthMachine({
      self: storage.identity.memberId,
      limits: this.#limits,
      stepAside: config.stepAside === true,
      preVote: config.preVote,
    });
    this.#urgent = new PeriodicTask(ports.clock);
    this.#actions = describeHealth(ports, replica.disk, () =>
      this.#awaitsFirstLeader() ? WITHOUT_LEADER : this.#health,
    );
  }

  get current(): MemberHealth {
    return this.#health;
  }

  /** Whether the monitor can do with the few ticks of an idle follower. */
  get isQuiet(): boolean {
    return this.#context.config.stepAside !== true && this.#health === HEALTHY;
  }

  /** Returns a function that removes the listener. */
  onChange(listener: (health: MemberHealth) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  report(): HealthReport {
    return this.#machine.report(this.#facts(0, 0));
  }

  /** `lateMs` is the delay of the tick's timer. */
  tick(lateMs: number): void {
    if (this.#canSkip(lateMs)) return;
    this.#step(lateMs);
    if (this.#context.config.stepAside === true) this.#testLink();
  }

  /** A member that withdraws closes the monitor, and must then let in the client that saves its data. */
  close(): void {
    this.#urgent.close();
    if (this.#context.replica.isWithdrawn) this.#publish(HEALTHY);
  }

  /**
   * A single member has only its disk to judge, and a step at every tick would be a sixth of its CPU time while it idles. It still steps
   * often enough that the machine's last contact with a quorum is recent when a voter is added.
   */
  #canSkip(lateMs: number): boolean {
    if (!this.#isAlone || this.#health !== HEALTHY || lateMs >= this.#limits.unitMs / 2)
      return false;
    const { ports, replica } = this.#context;
    if (replica.disk.logSyncAgeMs > 0 || replica.disk.storeWaitMs > 0) return false;
    return ports.clock.monotonicMs() - this.#steppedMs < this.#limits.suspectMs;
  }

  #awaitsFirstLeader(): boolean {
    if (this.#machine.hasHadLeader || this.#urgent.isClosed) return false;
    const { leader, peers } = this.#facts(0, 0);
    return leader === 0n && peers.length > 0;
  }

  /** After a pause, a message can arrive before the tick that would report the pause. */
  readonly #stepBetweenTicks = (): void => {
    const { ports, config } = this.#context;
    this.#step(
      Math.max(0, ports.clock.monotonicMs() - this.#steppedMs - config.heartbeatIntervalMs),
    );
  };

  #step(pausedMs: number): void {
    if (this.#urgent.isClosed) return;
    const { replica } = this.#context;
    const facts = this.#facts(pausedMs, replica.contact.takeLongestGapMs());
    const { health, ask, holdsWrites, replacesLeader, handsOver, isUrgent } =
      this.#machine.step(facts);
    this.#steppedMs = facts.nowMs;
    this.#isAlone = facts.peers.length === 0;
    for (const id of ask) if (!this.#asking.has(id)) void this.#ask(id, facts.nowMs);
    replica.holdProposals(holdsWrites);
    const awaitsContact = holdsWrites || (isLinkCause(health.cause) && !health.isAside);
    replica.contact.onMessage = awaitsContact ? this.#stepBetweenTicks : undefined;
    if (replacesLeader) {
      this.#actions.inc(1, 'replace-leader');
      replica.replaceSilentLeader();
    }
    if (handsOver && !this.#isHandingOver) this.#actions.inc(1, 'hand-over');
    this.#isHandingOver = handsOver;
    if (handsOver) replica.diskHandover.request();
    if (isUrgent) this.#urgent.after(this.#limits.unitMs / URGENT_STEPS, this.#stepBetweenTicks);
    this.#publish(health);
  }

  #facts(pausedMs: number, endedSilenceMs: number): Facts {
    const { ports, replica, state, storage } = this.#context;
    const { contact } = replica;
    const voters = state.membership.members().filter(({ isLearner }) => !isLearner);
    const peers = voters
      .filter(({ id }) => id !== storage.identity.memberId)
      .map(({ id, clientUrls }) => {
        const { receivedMs, awaitedMs } = contact.of(id);
        return {
          id,
          hasServed: clientUrls.length > 0,
          receivedMs,
          awaitedMs,
          response: this.#responses.get(id),
        };
      });
    return {
      nowMs: ports.clock.monotonicMs(),
      pausedMs,
      leader: replica.leadership.leaderId,
      peers,
      quorum: Math.floor(voters.length / 2) + 1,
      fromLeaderMs: contact.fromLeaderMs,
      endedSilenceMs,
      askedMs: contact.askedMs,
      roundTripMs: contact.roundTripMs,
      disk: replica.disk,
      appliedIndex: replica.appliedIndex.index,
    };
  }

  /** Never rejects. */
  async #ask(id: MemberId, askedMs: number): Promise<void> {
    const { ports, replica } = this.#context;
    const timeoutMs = 2 * this.#limits.timeoutMs;
    this.#asking.add(id);
    try {
      const { body } = await ports.peers.call(id, {
        method: 'GET',
        path: HEALTH_PATH,
        body: NO_BODY,
        timeoutMs,
        isProbe: true,
      });
      const receivedMs = ports.clock.monotonicMs();
      this.#responses.set(id, { askedMs, receivedMs, report: decodeHealthReport(body) });
      if (id === replica.leadership.leaderId) replica.contact.proven(receivedMs);
    } catch {
      // The machine sees that the peer's last response grows old.
    } finally {
      this.#asking.delete(id);
    }
  }

  /** Heartbeats do not show a follower whether its leader receives from it. Without requests of clients, it makes one itself. */
  #testLink(): void {
    const { contact, leadership, readIndex } = this.#context.replica;
    if (leadership.isLeader || leadership.leaderId === 0n || contact.askedMs !== Infinity) return;
    // On a stalled disk, the reads would pile up while they wait for the applied index.
    if (this.#health.cause === 'disk-stalled') return;
    if (this.#steppedMs - Math.max(contact.provenMs, this.#testedLinkMs) < this.#limits.timeoutMs)
      return;
    this.#testedLinkMs = this.#steppedMs;
    readIndex.join(NO_READ);
  }

  #publish(health: MemberHealth): void {
    const before = this.#health;
    if (health === before) return;
    const { ports, replica } = this.#context;
    const { state, cause, reason, isAside } = health;
    this.#health = health;
    if (health === HEALTHY) this.#responses.clear();
    ports.logger.log(
      state === 'sick' || state === 'degraded' ? 'warn' : 'info',
      "the member's health has changed",
      {
        state,
        ...(cause && { cause, reason }),
        'sends-clients-away': isAside,
      },
    );
    // The listeners send GOAWAY. That comes first, so that clients do not repeat their requests on the same connection.
    for (const listener of this.#listeners) listener(health);
    if (isAside === before.isAside) return;
    if (isAside) this.#actions.inc(1, 'step-aside');
    replica.proposer.setAside(isAside);
    replica.readIndex.setAside(isAside);
    this.#admission.setAside(isAside);
  }
}
