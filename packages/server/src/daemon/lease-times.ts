/**
 * Carries the remaining time of leases from a clean stop of a standalone member to its next start. A new leader gives
 * every lease its full TTL, so in a program that runs briefly and often, no lease would ever expire. etcd's lease
 * checkpoints do not solve that: they hold whole seconds, rounded up, and leave out the time between two runs.
 *
 * The file is only a hint. If it is missing, damaged or outdated, leases start with their full TTL, which is safe.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Member, systemClock, type Logger } from '@kv/member';

/** A reading of the wall clock, and of the machine's monotonic clock, which all processes share until a reboot. */
export interface Instant {
  readonly wallMs: number;
  readonly machineMs: number;
}

interface Saved extends Instant {
  readonly term: number;
  readonly leases: readonly (readonly [id: string, remainingMs: number])[];
}

const pathIn = (dataDir: string): string => join(dataDir, 'member', 'lease-times.json');

const now = (): Instant => ({
  wallMs: systemClock.wallMs(),
  machineMs: Number(process.hrtime.bigint()) / 1e6,
});

/**
 * Returns the time that has passed according to both clocks. The wall clock alone could have been set forward, and the
 * monotonic clock alone could be that of another machine. If the monotonic clock went back, the machine has rebooted,
 * and the time since the boot counts.
 */
export function elapsedMs(from: Instant, to: Instant): number {
  const machineMs = to.machineMs - (to.machineMs < from.machineMs ? 0 : from.machineMs);
  return Math.max(0, Math.min(machineMs, to.wallMs - from.wallMs));
}

/** Call this when no client can renew a lease any more, and before the member releases the data directory. */
export function saveLeaseTimes(member: Member, dataDir: string, logger: Logger): void {
  const times = Member.leaseTimes(member);
  if (times === undefined) return;
  const leases = Array.from(times.remainingMs, ([id, leftMs]) => [String(id), leftMs] as const);
  const saved: Saved = { term: times.term, ...now(), leases };
  try {
    writeFileSync(pathIn(dataDir), JSON.stringify(saved), { mode: 0o600 });
  } catch (error) {
    logger.log('warn', 'failed to save the remaining time of leases', { error: String(error) });
  }
}

/** Call this when the member is ready, and before it serves clients. */
export async function resumeLeaseTimes(member: Member, dataDir: string): Promise<void> {
  const times = readLeaseTimes(dataDir);
  if (times !== undefined) await Member.resumeLeases(member, times);
}

function readLeaseTimes(dataDir: string): ReturnType<typeof Member.leaseTimes> {
  try {
    const saved = JSON.parse(readFileSync(pathIn(dataDir), 'utf8')) as Saved;
    const numbers = [
      saved.term,
      saved.wallMs,
      saved.machineMs,
      ...saved.leases.map(([, ms]) => ms),
    ];
    if (!numbers.every(Number.isFinite)) return undefined;
    const closedMs = elapsedMs(saved, now());
    const leases = saved.leases.map(([id, leftMs]) => [BigInt(id), leftMs - closedMs] as const);
    return { term: saved.term, remainingMs: new Map(leases) };
  } catch {
    return undefined;
  }
}
