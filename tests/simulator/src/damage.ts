/** Corrupts some of the snapshots that members send each other, by flipping one bit in transit. */
import type { MsgSnap } from '@kv/raft';
import type { Chance } from './chance.js';
import type { Sabotage } from './sabotage.js';
import type { Trace } from './trace.js';

export class SnapshotDamage {
  readonly #chance: Chance;
  readonly #trace: Trace;
  readonly #sabotage: Sabotage | undefined;
  /** The number of snapshots that reached a member. `damaged` counts those of them that were corrupted. */
  arrived = 0;
  damaged = 0;

  constructor(chance: Chance, trace: Trace, sabotage: Sabotage | undefined) {
    this.#chance = chance;
    this.#trace = trace;
    this.#sabotage = sabotage;
  }

  /** Returns a snapshot's body as it arrives at the receiver. `share` is the probability that one bit is flipped. */
  receive({ from, to }: MsgSnap, sent: Buffer, share: number): Buffer {
    this.#trace.text(`snapshot of ${from} for ${to}`);
    this.arrived += 1;
    if (share === 0 || !this.#chance.happens(share)) return sent;
    this.damaged += 1;
    const arrived = Buffer.from(sent);
    const at = this.#chance.below(arrived.length);
    arrived.writeUInt8(arrived.readUInt8(at) ^ (1 << this.#chance.below(8)), at);
    return this.#sabotage?.arrived?.(sent, arrived) ?? arrived;
  }
}
