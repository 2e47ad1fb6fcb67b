/**
 * Decides when the store's files are worth shrinking. Writes reuse free space, so shrinking a file that is about to grow again only costs
 * disk writes. The less of a file is free, the longer it must therefore have stayed free.
 */

const SECOND_MS = 1000;
const MINUTE_MS = 60 * SECOND_MS;
const DAY_MS = 24 * 60 * MINUTE_MS;
const FREE_BYTES_MIN = 8 * 1024 * 1024;

interface Rule {
  /** The rule applies once less than this part of the files has been in use for `waitMs`. */
  readonly usedPart: number;
  readonly waitMs: number;
  /** Whether it applies even to a store that grows. */
  readonly isUrgent?: boolean;
}

const RULES: readonly Rule[] = [
  // Only what is in use has to move, so this costs little even if the file grows again.
  { usedPart: 0.1, waitMs: 2 * SECOND_MS, isUrgent: true },
  // Kubernetes and a periodic compaction keep at least half of the history, so their cycles never get below this.
  { usedPart: 0.5, waitMs: 4 * MINUTE_MS },
  // This outlasts a daily cycle.
  { usedPart: 0.8, waitMs: DAY_MS + 60 * MINUTE_MS },
];

/** A running compaction is about to free what would be moved, so it prolongs each wait by this much. */
const COMPACTION_WAIT_MS = 8 * SECOND_MS;

/** Space that could not be returned gets another attempt after this time, because a snapshot may have held it. */
const STUCK_MS = 6 * 60 * MINUTE_MS;

export interface SpaceSample {
  readonly nowMs: number;
  readonly fileBytes: number;
  readonly usedBytes: number;
  readonly isCompacting: boolean;
}

/** The time for which the condition of a rule has held, with the use at its start and the highest use since. */
interface Stretch {
  readonly sinceMs: number;
  firstBytes: number;
  peakBytes: number;
}

export class ShrinkPolicy {
  readonly #stretches = new Map<Rule, Stretch>();
  /** What the last attempt could not return, such as an engine's own overhead. It counts as used, or the attempts would never end. */
  #stuckBytes = 0;
  #stuckUntilMs = 0;

  /** Whether the last sample had enough free space for a rule to apply, now or after its wait. */
  get hasSpaceToReturn(): boolean {
    return this.#stretches.size > 0;
  }

  /** Returns how many free bytes to keep if the files should shrink now, and otherwise undefined. */
  observe(sample: SpaceSample): number | undefined {
    const { nowMs, fileBytes, isCompacting } = sample;
    if (nowMs >= this.#stuckUntilMs) this.#stuckBytes = 0;
    this.#stuckBytes = Math.max(0, Math.min(this.#stuckBytes, fileBytes - sample.usedBytes));
    const usedBytes = sample.usedBytes + this.#stuckBytes;
    const freeBytes = fileBytes - usedBytes;
    for (const rule of RULES) {
      if (freeBytes < FREE_BYTES_MIN || usedBytes >= rule.usedPart * fileBytes) {
        this.#stretches.delete(rule);
        continue;
      }
      const stretch = this.#stretches.get(rule) ?? {
        sinceMs: nowMs,
        firstBytes: usedBytes,
        peakBytes: 0,
      };
      this.#stretches.set(rule, stretch);
      // The stretch usually begins in the middle of a compaction, whose sizes say nothing about what the store needs.
      if (stretch.peakBytes === 0) stretch.firstBytes = usedBytes;
      if (!isCompacting) stretch.peakBytes = Math.max(stretch.peakBytes, usedBytes);
      const elapsedMs = nowMs - stretch.sinceMs;
      if (elapsedMs < rule.waitMs + (isCompacting ? COMPACTION_WAIT_MS : 0)) continue;
      if (rule.isUrgent === true) return 0;
      const growthPerDay = ((usedBytes - stretch.firstBytes) * DAY_MS) / elapsedMs;
      if (growthPerDay < freeBytes) return Math.max(0, stretch.peakBytes - usedBytes);
    }
    return undefined;
  }

  /** Call it after shrinking, with the bytes that were to be returned and have stayed. */
  finished(nowMs: number, stuckBytes: number): void {
    this.#stuckUntilMs = nowMs + STUCK_MS;
    this.#stretches.clear();
    this.#stuckBytes = stuckBytes;
  }
}
