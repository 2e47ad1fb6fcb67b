/**
 * A simulated operator who disables and re-enables revision times through random members, while clients work and faults
 * occur.
 */
import { featuresService } from '@kv/proto/features';
import { revisionTimes } from '@kv/member/internals';
import { Actor } from '@kv/member/testing';
import type { Chance } from './chance.js';
import type { Connections } from './connection.js';
import type { Fleet } from './fleet.js';
import type { Timeline } from './timeline.js';

const CALL_TIMEOUT_MS = 2000;

export interface FeatureOperatorParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly fleet: Fleet;
  readonly connections: Connections;
  /** The mean time between two of the operator's requests. */
  readonly everyMs: number;
  readonly note: (text: string) => void;
}

export class FeatureOperator {
  readonly #parts: FeatureOperatorParts;
  readonly #actor: Actor = new Actor('feature-operator');
  #stopped = false;

  constructor(parts: FeatureOperatorParts) {
    this.#parts = parts;
  }

  start(): void {
    const { timeline, chance, everyMs } = this.#parts;
    timeline.after(chance.waitMs(everyMs), this.#actor, () => {
      if (this.#stopped) return;
      this.#ask();
      this.start();
    });
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Sends one request to switch the feature. The response is ignored, because the log shows whether it took effect. */
  #ask(): void {
    const { chance, fleet, connections, note } = this.#parts;
    // An older release has no service for switching features.
    const candidates = fleet.members.filter(({ isOlder }) => !isOlder);
    if (candidates.length === 0) return;
    const machine = chance.pick(candidates);
    const { disable, enable, list } = featuresService;
    const method = chance.pick([disable, disable, enable]);
    note(`the operator asks ${machine.name} for ${method.name} of ${revisionTimes.name}`);
    const request = { name: revisionTimes.name };
    void connections
      .call(this.#actor, machine, method, request, CALL_TIMEOUT_MS)
      .then(() => connections.call(this.#actor, machine, list, {}, CALL_TIMEOUT_MS));
  }
}
