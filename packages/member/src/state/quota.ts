/**
 * Limits the size of the store, both on disk and in memory. The quota is checked before a request is proposed, and
 * again when its entry is applied.
 */
import { MEMORY_PART_MAX, type MemoryGauge, type MemoryUse } from '../ports/memory.js';
import type { Command } from '../requests/command.js';
import { costBytesOf } from './quota-cost.js';

/**
 * When the store is within this many bytes of its quota, its size is measured after every batch. Otherwise it is
 * measured once per tick, because measuring costs system calls and the store cannot grow this much in one tick.
 */
const NEAR_BYTES: number = 256 * 1024 * 1024;

/** The quota that applies when the configured value is 0. */
export const DEFAULT_QUOTA_BYTES: number = 2 * 1024 * 1024 * 1024;

/** From this part of the level at which new data are refused, the member gives up memory that it can do without. */
const SHORT_PART = 0.95;

export class Quota {
  /** How far the store may exceed its quota, because the member is about to remove that much history. */
  allowanceBytes = 0;
  /** Set while writes will soon be refused unless a compaction finishes. Reads must then not hold it back. */
  needsCompaction = false;
  readonly #flagBytes: number;
  readonly #ownDefault: (() => number | undefined) | undefined;
  readonly #measureSize: () => number;
  readonly #measureMemory: MemoryGauge | undefined;
  #sizeBytes: number;
  #memory: MemoryUse | undefined;
  #fullMemory: MemoryUse | undefined;

  /**
   * `configuredBytes` is the quota, with 0 for the default and a negative number for no quota. `measureSize` returns the
   * bytes that count towards the quota. `ownDefault` returns the default of a store that has one, as a follower's may.
   */
  constructor(
    configuredBytes: number,
    measureSize: () => number,
    measureMemory?: MemoryGauge,
    ownDefault?: () => number | undefined,
  ) {
    this.#flagBytes = configuredBytes;
    this.#ownDefault = ownDefault;
    this.#measureSize = measureSize;
    this.#measureMemory = measureMemory;
    this.#sizeBytes = measureSize();
  }

  /** The quota as the Status RPC reports it: a number of bytes, or the configured negative number if there is no quota. */
  get configuredBytes(): number {
    return this.#flagBytes || (this.#ownDefault?.() ?? DEFAULT_QUOTA_BYTES);
  }

  /** The quota in bytes, or Infinity if there is no quota. */
  get limitBytes(): number {
    return this.#flagBytes < 0 ? Infinity : this.configuredBytes;
  }

  /** The size of the store when it was last measured. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The size of the store as a part of its quota. */
  get diskPart(): number {
    return this.#sizeBytes / this.limitBytes;
  }

  /** The memory usage at the last tick, as a part of the level at which new data are refused. */
  get memoryPart(): number {
    const use = this.#memory;
    return use === undefined ? 0 : use.usedBytes / (MEMORY_PART_MAX * use.limitBytes);
  }

  get isMemoryShort(): boolean {
    return this.memoryPart > SHORT_PART;
  }

  /** The memory usage at the last tick. Undefined before the first tick, and without a memory gauge. */
  get memory(): MemoryUse | undefined {
    return this.#memory;
  }

  /** The memory usage at the last tick if it was too high to accept more data, otherwise undefined. */
  get fullMemory(): MemoryUse | undefined {
    return this.#fullMemory;
  }

  /** Whether the store could reach its quota within a tick, or the member uses more than half of the memory that it may. */
  get isNear(): boolean {
    return this.#sizeBytes + NEAR_BYTES >= this.limitBytes || this.memoryPart > 0.5;
  }

  /** Measures the size of the store and the memory usage again. Called once per tick, and less often in a quiet member. */
  tick(): void {
    this.#updateSize();
    const use = this.#measureMemory?.();
    const isFull = use !== undefined && use.usedBytes > MEMORY_PART_MAX * use.limitBytes;
    this.#memory = use;
    this.#fullMemory = isFull ? use : undefined;
  }

  /** Called after each applied batch. Measures the size of the store again if it is close to the quota. */
  batchApplied(): void {
    if (this.#sizeBytes + NEAR_BYTES >= this.limitBytes) this.#updateSize();
  }

  /** Returns whether there is room for the command. A command that adds no data always fits. */
  fits(command: Command): boolean {
    if (this.#fullMemory !== undefined && costBytesOf(command) > 0) return false;
    // Fast path: the store is so far below the quota that no single request could exceed it.
    if (this.#sizeBytes + NEAR_BYTES < this.limitBytes) return true;
    const cost = costBytesOf(command);
    return cost === 0 || this.#sizeBytes + cost < this.limitBytes + this.allowanceBytes;
  }

  #updateSize(): void {
    if (this.limitBytes !== Infinity) this.#sizeBytes = this.#measureSize();
  }
}
