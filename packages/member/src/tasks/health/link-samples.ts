/**
 * Tells packet loss on the link to one peer from the other causes of delay. It has no I/O and reads no clock.
 *
 * Distance delays all probes alike. A queue on a thin link, and a pause of either process, delay them in the order in which they were sent.
 * Only a retransmission holds up one connection while the others go on. So a probe counts as lost if another, which was sent no earlier on
 * another connection, has overtaken it by far.
 */

/** `doubted` means that a probe was lost, but too few to judge the link. */
export type Loss = 'none' | 'doubted' | 'lossy';

export interface Probe {
  readonly sentMs: number;
  /** The time from which it counts as lost, or Infinity while no other probe has overtaken it. */
  lostMs: number;
}

/** TCP waits at least 200 ms before it retransmits a lone packet, whatever the member's timeouts are. */
const OVERTAKEN_BY_MS = 75;
const WINDOW = 32;
/**
 * With 30 % loss in both directions, about 14 probes of a window are lost, and with 5 % about 3. A probe that has to open its connection
 * is overtaken on a sound link too, so this number exceeds that of the connections.
 */
const LOSSY_PROBES_MIN = 10;
/** A link with at most this many lost probes in a whole window is sound. */
const SOUND_PROBES_MAX = 2;
/** So is a link that has lost none of its first probes. */
const FIRST_PROBES = 8;

export class LinkSamples {
  /** The probes that have neither ended nor been counted. */
  readonly #open = new Set<Probe>();
  /** Whether each of the latest probes was lost. */
  readonly #samples: boolean[] = [];
  #lost = 0;
  #isLossy = false;

  get loss(): Loss {
    if (this.#isLossy) return 'lossy';
    return this.#lost > 0 ? 'doubted' : 'none';
  }

  get isSound(): boolean {
    const { length } = this.#samples;
    return length === WINDOW
      ? this.#lost <= SOUND_PROBES_MAX
      : length >= FIRST_PROBES && this.#lost === 0;
  }

  sent(nowMs: number): Probe {
    const probe = { sentMs: nowMs, lostMs: Infinity };
    this.#open.add(probe);
    return probe;
  }

  answered(probe: Probe, nowMs: number): void {
    if (this.#open.delete(probe)) this.#add(false);
    // The round trip is added, because its variation grows with the distance.
    const lostMs = nowMs + OVERTAKEN_BY_MS + (nowMs - probe.sentMs);
    for (const other of this.#open)
      if (other.sentMs <= probe.sentMs) other.lostMs = Math.min(other.lostMs, lostMs);
  }

  /** A probe that fails without being overtaken says nothing about loss: the peer may be down, frozen or cut off. */
  failed(probe: Probe): void {
    this.#open.delete(probe);
  }

  /** Counts the probes that are lost by now. After a pause of this process, their responses may be waiting to be read. */
  settle(nowMs: number, hasPaused: boolean): void {
    for (const probe of this.#open) {
      if (hasPaused) probe.lostMs = Infinity;
      if (nowMs < probe.lostMs) continue;
      this.#open.delete(probe);
      this.#add(true);
    }
  }

  #add(isLost: boolean): void {
    this.#samples.push(isLost);
    if (isLost) this.#lost++;
    if (this.#samples.length > WINDOW && this.#samples.shift() === true) this.#lost--;
    this.#isLossy ||= this.#lost >= LOSSY_PROBES_MIN;
  }
}
