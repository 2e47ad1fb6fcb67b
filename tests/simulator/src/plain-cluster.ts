/** What the retry, outcome, quota and founding simulations share: a cluster on a fixed set of machines, with checkers of its own. */
import type { MemberConfig } from '@kv/member';
import type { RequestResult } from '@kv/mvcc';
import type { Entry } from '@kv/raft';
import { Chance } from './chance.js';
import { Connections } from './connection.js';
import { findingIn } from './findings.js';
import { Machine, machineName, peerUrlOf } from './machine.js';
import { CALM_NETWORK, Network } from './network.js';
import { drawPace } from './pace.js';
import { Timeline } from './timeline.js';
import { Trace } from './trace.js';
import { Violation } from './violation.js';

/** After the faults, the cluster must make progress within this time. */
const RECOVERY_MS = 30_000;

export interface PlainDefect {
  readonly name: string;
  /** Plants the defect, and returns a function that removes it. */
  readonly install: () => () => void;
}

export interface PlainSettings {
  readonly defect?: PlainDefect;
  /** Receives each line of the trace as it is produced. */
  readonly print?: (line: string) => void;
}

export interface PlainResult<Counts> {
  readonly traceHash: string;
  readonly counts: Counts;
  /** The violation that the simulation found, or undefined if it passed. */
  readonly violation: Violation | undefined;
  /** The last lines of the trace. */
  readonly lines: readonly string[];
}

/** Receives the entries that a member has applied, and their changes. It may throw a `Violation`. */
type Applied = (
  member: string,
  changes: readonly RequestResult[],
  entries: readonly Entry[],
) => void;

export interface Backup {
  readonly bytes: Buffer;
  readonly revision: number;
  readonly index: number;
}

export abstract class PlainCluster<Counts> {
  protected readonly timeline: Timeline = new Timeline();
  protected readonly chance: Chance;
  protected readonly network: Network;
  protected readonly connections: Connections;
  /** See `MachineParts.startsAsDaemon`. */
  protected readonly startsAsDaemon: boolean = false;
  /** The paces have a generator of their own, so that they change no other choice. */
  readonly #paces: Chance;
  readonly #trace: Trace;
  readonly #defect: PlainDefect | undefined;

  constructor(seed: number, { defect, print }: PlainSettings) {
    const chance = new Chance(seed);
    this.chance = chance;
    this.#paces = new Chance(seed, 1);
    this.#trace = new Trace(print);
    this.#defect = defect;
    const conditions = {
      ...CALM_NETWORK,
      loss: chance.pick([0, 0.02]),
      straggling: chance.pick([0, 0.02]),
      reordering: chance.happens(0.5),
    };
    this.network = new Network(this.timeline, chance.fork(), this.#trace, conditions, undefined);
    this.connections = new Connections(this.timeline, this.network, this.#trace, undefined);
  }

  async run(): Promise<PlainResult<Counts>> {
    const remove = this.#defect?.install();
    let violation: Violation | undefined;
    try {
      await this.phases();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      violation = error;
    } finally {
      remove?.();
    }
    const { hash: traceHash, lines } = this.#trace;
    return { traceHash, counts: this.totals(), violation, lines };
  }

  protected abstract phases(): Promise<void>;
  protected abstract totals(): Counts;

  protected readonly note = (text: string): void => {
    this.#trace.line(this.timeline.nowMs, text);
  };

  /** Called when a member has exited, or has failed to start. */
  protected ended({ name }: Machine, cause: Error): void {
    this.timeline.fail(
      new Violation('crash', 'member-ended', `${name}: ${cause.message}`, { cause }),
    );
  }

  /** Runs the cluster until `holds`, and fails with the text `failure` if that takes too long. */
  protected async until(failure: string, holds: () => boolean): Promise<void> {
    await this.timeline.run(this.timeline.nowMs + RECOVERY_MS, holds);
    if (!holds()) throw new Violation('liveness', 'progress', failure);
  }

  /** Cuts the machine off from the others, until the network is healed. */
  protected isolate({ index, name }: Machine, machines: readonly Machine[]): void {
    this.note(`${name} is isolated`);
    for (const other of machines) {
      if (other.index === index) continue;
      this.network.cut(index, other.index);
      this.network.cut(other.index, index);
    }
  }

  /** Takes a full backup. Resolves with undefined if the member is down, or crashes or installs a snapshot meanwhile. */
  protected async backUp({ member }: Machine): Promise<Backup | undefined> {
    try {
      const image = await member?.backupSource().exportImage(new AbortController().signal);
      if (image === undefined) return undefined;
      const chunks: Uint8Array[] = [];
      for await (const chunk of image.chunks) chunks.push(chunk);
      await image.close();
      const { revision, consistentIndex } = image;
      return { bytes: Buffer.concat(chunks), revision, index: consistentIndex.index };
    } catch {
      return undefined;
    }
  }

  /** Returns the machines of the founders. A member fails the simulation if it exits or reports damage. */
  protected found(
    indexes: readonly number[],
    given: Partial<MemberConfig>,
    applied: Applied,
  ): readonly Machine[] {
    const config = {
      initialCluster: indexes.map((n) => ({ name: machineName(n), peerUrls: [peerUrlOf(n)] })),
      snapshotCatchupEntries: 2,
      // Idle heartbeats would take most of the CPU time of a seed.
      heartbeatIntervalMs: 150,
      electionTimeoutMs: 750,
      ...given,
    };
    return indexes.map((index) => this.#machine(index, config, applied));
  }

  #machine(index: number, config: Partial<MemberConfig>, applied: Applied): Machine {
    const { timeline, network, chance, note } = this;
    return new Machine({
      index,
      config,
      timeline,
      chance: chance.fork(),
      clockRate: 1,
      pace: drawPace(this.#paces),
      isOlder: false,
      startsAsDaemon: this.startsAsDaemon,
      commitBatchesMax: chance.pick([1, 8]),
      sabotage: undefined,
      openStore: undefined,
      listener: {
        note,
        logged: (_, __, message, fields) => {
          const finding = findingIn(message, fields);
          if (finding === undefined) return;
          timeline.fail(new Violation('correctness', 'member-ended', finding.text));
        },
        gone: () => {
          network.processGone(index);
        },
        ended: (machine, cause) => {
          this.ended(machine, cause);
        },
      },
      transport: (process) => network.transport(process),
      bootstrap: (process) => network.bootstrap(process),
      toJoin: () => [],
      witness: ({ machine, actor }) => ({
        applied: (entries, changes) => {
          if (actor.hasEnded) return;
          machine.applied = entries.at(-1)?.index ?? machine.applied;
          try {
            applied(actor.name, changes, entries);
          } catch (error) {
            // A witness must not throw.
            if (!(error instanceof Violation)) throw error;
            timeline.fail(error);
          }
        },
      }),
    });
  }
}
