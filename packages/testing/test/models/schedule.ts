/** The model of a schedule whose replicas have clocks that differ and jump. In some seeds one clock is a year ahead, or the timetables differ. */
import { deepStrictEqual, ok } from 'node:assert';
import { del, json, when, Queue, type Client } from '@kv/client';
import type { AppProcess, Model, World } from './world.ts';

const EVERY_MS = 2_000;
const SKEW_MS_MAX = 4_000;
const YEAR_MS = 365 * 86_400_000;

/** The value of a job. Each attempt to claim a tick has a serial number of its own. */
interface Claim {
  readonly tickMs: number;
  readonly serial: number;
  /** The clock of the replica. */
  readonly nowMs: number;
}

/** The queue as a process sees it whose wall clock is `wallMs`. */
function queueWithClock({ kv, lease, raw }: Client, wallMs: () => number): Queue<Claim, Claim> {
  const { clock } = raw;
  const ambient = {
    clock: { ...clock, wallMs },
    random: () => raw.random(),
    hookRunner: raw.hookRunner,
    pause: raw.pause.bind(raw),
    beginning: raw.beginning.bind(raw),
    onFreshness: raw.onFreshness.bind(raw),
    unlessUnreachable: raw.unlessUnreachable.bind(raw),
    onClose: raw.onClose.bind(raw),
    wasConnected: false,
    get isClosed() {
      return raw.isClosed;
    },
  };
  return new Queue({ kv, lease, raw: ambient }, 'ticks', json<Claim>());
}

/**
 * No tick is claimed twice within one history, or before the claimer's clock has reached it. A tick is skipped only if `catchUp` later ones were
 * due, and none is once the faults have stopped.
 */
export function schedule(world: World): Model {
  const trueMs = (): number => world.admin.raw.clock.wallMs();
  const drawSkew = (): number => Math.round((2 * world.random() - 1) * SKEW_MS_MAX);
  const catchUp = world.pick([1, 3, 100]);
  const variant = world.pick(['plain', 'plain', 'a year ahead', 'two timetables']);
  const skews = [drawSkew(), drawSkew()];
  let claims = new Map<number, Claim>();
  let serial = 0;
  let startedMs = Infinity;

  const keep = (process: AppProcess, everySeconds: number, wallMs: () => number): void => {
    const value = (tick: Date): Claim => ({
      tickMs: tick.getTime(),
      serial: serial++,
      nowMs: wallMs(),
    });
    const options = { everySeconds, value, catchUp, onError: () => undefined };
    queueWithClock(process.client, wallMs)
      .schedule('s', options)
      .then(() => (startedMs = Math.min(startedMs, trueMs())))
      .catch((error: unknown) => {
        world.check(process.isDead, `the schedule did not start: ${String(error)}`);
      });
  };
  // Removing the job lets a second claim add its own, which the queue would otherwise refuse for its ID.
  const work = async ({ client }: AppProcess): Promise<void> => {
    const items = client.withCodec(json<Claim>());
    for (const kv of (await items.get({ prefix: 'ticks/values/' })).kvs) {
      const { key, value: claim, modRevision } = kv;
      const { serial: first } = claims.get(claim.tickMs) ?? claim;
      world.check(first === claim.serial, `tick ${claim.tickMs} was claimed twice`);
      world.check(claim.tickMs <= claim.nowMs, `tick ${claim.tickMs} was claimed early`);
      claims.set(claim.tickMs, claim);
      const ticket = kv.keyText().replace('values/50000', 'ready/500001');
      await items.transact({
        if: [when.modRevision(key, '=', modRevision)],
        then: [del(key), del(ticket)],
      });
    }
  };
  const checkSkips = (untilMs: number): void => {
    const ticks = [...claims.values()]
      .filter(({ tickMs }) => tickMs <= untilMs)
      .sort((a, b) => a.tickMs - b.tickMs);
    for (const [at, { tickMs, nowMs }] of ticks.entries()) {
      const skippedMs = tickMs - EVERY_MS;
      // Ticks before the first start do not count, and the fastest clock may have told that time.
      if (at === 0 || skippedMs < startedMs + SKEW_MS_MAX || claims.has(skippedMs)) continue;
      const laterCount = Math.floor((nowMs - skippedMs) / EVERY_MS);
      world.check(
        laterCount >= catchUp,
        `tick ${skippedMs} was skipped for ${laterCount} later ones`,
      );
    }
  };

  return {
    start: (process, slot) => {
      const everySeconds = variant === 'two timetables' ? world.pick([2, 3]) : EVERY_MS / 1_000;
      keep(process, everySeconds, () => Math.floor(trueMs()) + (skews[slot] ?? 0));
      if (variant === 'a year ahead' && slot === 0)
        keep(process, everySeconds, () => Math.floor(trueMs()) + YEAR_MS);
      if (slot === 0) process.loop(() => work(process));
    },
    step: () => {
      if (world.random() < 0.3) skews[world.pick([0, 1])] = drawSkew();
      return Promise.resolve();
    },
    snapshot: () => {
      const kept = new Map(claims);
      return () => {
        claims = kept;
      };
    },
    finish: async () => {
      await world.cluster.advance('15s');
      const fromMs = Math.ceil((trueMs() + SKEW_MS_MAX) / EVERY_MS) * EVERY_MS;
      await world.cluster.advance('30s');
      const calm = Array.from({ length: 8 }, (_, n) => fromMs + n * EVERY_MS);
      if (variant === 'two timetables')
        ok(
          [...claims.keys()].some((tickMs) => tickMs > fromMs),
          'the series has ended',
        );
      else {
        deepStrictEqual(
          calm.filter((tickMs) => !claims.has(tickMs)),
          [],
          'ticks were skipped without a fault',
        );
        checkSkips(fromMs);
      }
    },
  };
}
