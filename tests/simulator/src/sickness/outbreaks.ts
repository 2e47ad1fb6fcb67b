/** Makes members sick at random while the other faults occur. Ailments overlap, and a third of them flap. */
import { Actor } from '@kv/member/testing';
import type { Timeline } from '../timeline.js';
import { afflict, ailments, type AilmentParts } from './ailments.js';

export interface OutbreakParts extends AilmentParts {
  readonly timeline: Timeline;
}

export class Outbreaks {
  readonly #parts: OutbreakParts;
  readonly #actor: Actor = new Actor('outbreaks');
  readonly #cures = new Set<() => void>();
  count = 0;

  constructor(parts: OutbreakParts) {
    this.#parts = parts;
  }

  /** `everyMs` is the mean time between two outbreaks. */
  start(everyMs: number): void {
    const { timeline, chance } = this.#parts;
    timeline.after(chance.waitMs(everyMs), this.#actor, () => {
      void this.#breakOut();
      this.start(everyMs);
    });
  }

  /** Cures all members, and makes no more of them sick. */
  stop(): void {
    this.#actor.end();
    for (const cure of this.#cures) cure();
  }

  async #breakOut(): Promise<void> {
    const { timeline, chance, fleet } = this.#parts;
    const any = chance.pick(fleet.members);
    const machine = chance.happens(0.5) ? any : (fleet.leader(any) ?? any);
    const ailment = chance.pick(ailments);
    const bouts = chance.happens(1 / 3) ? chance.between(3, 8) : 1;
    this.count += 1;
    for (let n = 0; n < bouts; n++) {
      const cure = afflict(ailment, machine, this.#parts);
      this.#cures.add(cure);
      await timeline.wait(chance.between(100, bouts === 1 ? 6000 : 900), this.#actor);
      this.#cures.delete(cure);
      cure();
      await timeline.wait(chance.between(20, 600), this.#actor);
    }
  }
}
