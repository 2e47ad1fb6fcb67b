/** The client of the founding simulation. It writes distinct keys, and checks that each linearizable read has all that were acknowledged. */
import { textOf, utf8 } from '@kv/base';
import { Actor } from '@kv/member/testing';
import { kvService, PutRequest, RangeRequest } from '@kv/proto';
import type { Chance } from '../chance.js';
import type { Connections } from '../connection.js';
import type { Machine } from '../machine.js';
import type { Timeline } from '../timeline.js';
import { Violation } from '../violation.js';

const EVERY_MS = 250;
const TIMEOUT_MS = 1000;
const ALL_KEYS = RangeRequest.create({ key: utf8('k'), rangeEnd: utf8('l'), keysOnly: true });

interface LedgerParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly connections: Connections;
  readonly machines: readonly Machine[];
}

export class Ledger {
  /** The acknowledged keys that the cluster must have. */
  owed: readonly string[] = [];
  readonly counts = { writes: 0, reads: 0 };
  readonly #parts: LedgerParts;
  readonly #actor = new Actor('client');
  /** For each machine, when the newest read began that it has served. */
  readonly #readAtMs = new Map<Machine, number>();
  #keys = 0;
  #rewinds = 0;

  constructor(parts: LedgerParts) {
    this.#parts = parts;
  }

  start(): void {
    const { timeline, chance, machines } = this.#parts;
    timeline.after(chance.waitMs(EVERY_MS), this.#actor, () => {
      this.start();
      const running = machines.filter(({ member }) => member !== undefined);
      if (running.length === 0) return;
      void this.#write(chance.pick(running));
      void this.#read(chance.pick(running));
    });
  }

  hasServedSince(machine: Machine, sinceMs: number): boolean {
    return (this.#readAtMs.get(machine) ?? -1) > sinceMs;
  }

  /** Gives up all but these keys, because the operator has chosen an earlier state. Call it while no member runs. */
  rewind(owed: readonly string[]): void {
    this.owed = owed;
    this.#rewinds++;
  }

  async #write(machine: Machine): Promise<void> {
    const key = `k${++this.#keys}`;
    const rewinds = this.#rewinds;
    const request = PutRequest.create({ key: utf8(key) });
    const { connections } = this.#parts;
    const outcome = await connections.call(
      this.#actor,
      machine,
      kvService.put,
      request,
      TIMEOUT_MS,
    );
    if (outcome.type !== 'ok' || rewinds !== this.#rewinds) return;
    this.counts.writes++;
    this.owed = [...this.owed, key];
  }

  async #read(machine: Machine): Promise<void> {
    const { connections, timeline } = this.#parts;
    const { owed } = this;
    const { nowMs } = timeline;
    const outcome = await connections.call(
      this.#actor,
      machine,
      kvService.range,
      ALL_KEYS,
      TIMEOUT_MS,
    );
    if (outcome.type !== 'ok') return;
    this.counts.reads++;
    this.#readAtMs.set(machine, nowMs);
    const found = new Set(outcome.response.kvs.map(({ key }) => textOf(key)));
    const lost = owed.filter((key) => !found.has(key));
    if (lost.length === 0) return;
    const what =
      lost.length === owed.length
        ? 'serves a store without any of the data'
        : `lacks the acknowledged write ${lost[0] ?? ''}`;
    timeline.fail(new Violation('correctness', 'durability', `${machine.name} ${what}`));
  }
}
