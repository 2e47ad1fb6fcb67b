/**
 * Keeps a restore verification, which builds a second key index, from getting its member killed for lack of memory. It begins only if its
 * estimated need is free. The estimate can be wrong and clients can take that memory, so it is also stopped when little is left. If the
 * process dies all the same, the next one waits for a whole interval.
 */
import type { Clock, OverdueCause } from '@kv/base';
import type { AttemptNote } from './attempt-note.js';

const MIB = 1024 * 1024;
/** The thread with its code, its garbage and SQLite's cache, and the helper process for a backup folder. */
const THREAD_BYTES = 48 * MIB;
/** This much must stay free, for the pages of Node's code and for what is allocated between two measurements. */
const RESERVE_BYTES = 32 * MIB;
/** A larger member allocates in larger steps, and its thread takes longer to exit. */
const RESERVE_PER_DATA_BYTE: number = 1 / 4;
const MEASURE_INTERVAL_MS = 50;

export interface MemoryGuardParts {
  /** Returns how many more bytes the process can allocate before it is killed. Without it, a restore verification assumes that it has room. */
  readonly freeMemoryBytes?: (() => number) | undefined;
  /** Without it, a restore verification that a crash has interrupted is repeated right after the restart. */
  readonly attemptNote?: AttemptNote | undefined;
}

/** A verification was left out or stopped for the member's sake, which says nothing about the backup. */
export class Skipped extends Error {
  readonly overdueCause: OverdueCause;
  /** The time until the next attempt, if it differs from that after a failure. */
  readonly pauseMs: number | undefined;

  constructor(message: string, overdueCause: OverdueCause, pauseMs?: number) {
    super(message);
    this.overdueCause = overdueCause;
    this.pauseMs = pauseMs;
  }
}

interface Parts extends MemoryGuardParts {
  readonly clock: Clock;
  readonly intervalMs: number;
  readonly signal: AbortSignal;
}

const sizeText = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;

/** Runs `work`, which holds about `dataBytes` in a thread and must end when its signal is aborted. Rejects with `Skipped` if there is no room. */
export async function runGuarded<T>(
  parts: Parts,
  dataBytes: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { clock, intervalMs, attemptNote, freeMemoryBytes } = parts;
  const reserveBytes = RESERVE_BYTES + RESERVE_PER_DATA_BYTE * dataBytes;
  const needed = dataBytes + THREAD_BYTES + reserveBytes;
  const free = freeMemoryBytes?.() ?? Infinity;
  if (free < needed) {
    throw new Skipped(
      `it needs about ${sizeText(needed)} of memory, and ${sizeText(free)} are free`,
      'no-memory',
    );
  }
  // A note from the far future was made with a wrong clock, and must not end all verifications.
  const ageMs = Math.abs(clock.wallMs() - ((await attemptNote?.read()) ?? -Infinity));
  if (ageMs < intervalMs) {
    const reason = 'the process died during the last one, possibly for lack of memory';
    throw new Skipped(reason, 'failing', intervalMs - ageMs);
  }
  await attemptNote?.write(clock.wallMs());
  try {
    return await runWatched(parts, reserveBytes, work);
  } finally {
    // An error here must not hide the verdict on the backup. A note that stays only delays the next verification.
    await attemptNote?.write(undefined).catch(() => undefined);
  }
}

async function runWatched<T>(
  { clock, intervalMs, signal, freeMemoryBytes }: Parts,
  reserveBytes: number,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  if (freeMemoryBytes === undefined) return work(signal);
  const shortage = new AbortController();
  const timer = clock.every(MEASURE_INTERVAL_MS, () => {
    const free = freeMemoryBytes();
    if (free >= reserveBytes) return;
    const reason = `it was stopped when only ${sizeText(free)} of memory were free`;
    shortage.abort(new Skipped(reason, 'no-memory', intervalMs));
  });
  try {
    return await work(AbortSignal.any([signal, shortage.signal]));
  } finally {
    timer.cancel();
  }
}
