/**
 * Goal: new features do not make an idle member, a lone write or the start more expensive unnoticed. Method: count wake-ups and system calls
 * for each Raft tick and for each write, and the modules that a start loads. Unlike times, these counts do not grow on a slow machine.
 */
import { readFileSync } from 'node:fs';
import { Cluster, need, needs, type Member } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

const TEST_MS = 300_000;
const HEARTBEAT_MS = 250;
const WRITES = 200;

/**
 * On SIGUSR2, which the daemon ignores, this logs how many timers and immediates have run and how many modules were loaded. The iterations of the
 * event loop would be no use, because V8's garbage collector adds any number of them.
 */
const PROBE = `
  import { registerHooks } from 'node:module';
  let modules = 0;
  let reports = 0;
  let callbacks = 0;
  for (const name of ['setTimeout', 'setInterval', 'setImmediate']) {
    const start = globalThis[name];
    globalThis[name] = (callback, ...more) => start((...args) => { callbacks += 1; callback(...args); }, ...more);
  }
  registerHooks({ load: (url, context, next) => { modules += url.startsWith('file:') ? 1 : 0; return next(url, context); } });
  process.on('SIGUSR2', () => {
    console.error(JSON.stringify({ level: 'info', msg: 'counts ' + ++reports, callbacks, modules, atMs: performance.now() }));
  });`;

let cluster: Cluster;
const reports = new Map<Member, number>();

async function countsOf(member: Member) {
  const number = (reports.get(member) ?? 0) + 1;
  reports.set(member, number);
  member.process.kill('SIGUSR2');
  const line = await member.process.line(`counts ${number}`);
  const { pid } = member.process;
  const io = readFileSync(`/proc/${pid}/task/${pid}/io`, 'utf8');
  return {
    callbacks: Number(line['callbacks']),
    modules: Number(line['modules']),
    atMs: Number(line['atMs']),
    writes: Number(/syscw: (\d+)/.exec(io)?.[1]),
  };
}

/** Returns the timer callbacks and the calls of `write` on the main threads of all members during `work`. */
async function during(work: () => Promise<void>) {
  const before = await Promise.all(cluster.members.map(countsOf));
  await work();
  const after = await Promise.all(cluster.members.map(countsOf));
  const sum = (name: 'callbacks' | 'writes' | 'atMs'): number =>
    after.reduce((total, counts, n) => total + counts[name] - (before[n]?.[name] ?? 0), 0);
  return {
    callbacks: sum('callbacks'),
    writes: sum('writes'),
    ticks: sum('atMs') / after.length / HEARTBEAT_MS,
  };
}

async function ticksOf({ clientUrl }: Member): Promise<number> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(/^kv_server_loop_delay_seconds_count (\d+)/m.exec(metrics)?.[1]);
}

describe('three members with --autopilot', needs(need.linux()), () => {
  let idle: Awaited<ReturnType<typeof during>>;

  beforeAll(async () => {
    const timing = [`--heartbeat-interval=${HEARTBEAT_MS}`, '--election-timeout=5000'];
    cluster = await Cluster.start({
      args: ['--autopilot', ...timing],
      env: { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(PROBE)}` },
    });
    const leader = await cluster.leader();
    const passTicks = async (count: number): Promise<void> => {
      const end = (await ticksOf(leader)) + count;
      const hasPassed = async (): Promise<boolean> => (await ticksOf(leader)) >= end;
      await vi.waitUntil(hasPassed, { interval: 2000, timeout: TEST_MS });
    };
    // The leader first turns the features on, and the members compare their stores. The quietest period is the one after that.
    const periods = [];
    for (let n = 0; n < 3; n++) periods.push(await during(() => passTicks(14)));
    idle = periods.reduce((a, b) => (a.writes / a.ticks < b.writes / b.ticks ? a : b));
  }, TEST_MS);
  afterAll(() => cluster.close());

  it('do little for each heartbeat while they are idle', () => {
    expect(idle.callbacks / idle.ticks).toBeLessThan(16);
    expect(idle.writes / idle.ticks).toBeLessThan(11);
  });

  it('tick less often as followers than as the leader', async () => {
    const leader = await cluster.leader();
    const followers = cluster.members.filter((member) => member !== leader);
    const ticks = await Promise.all(followers.map(ticksOf));
    expect(Math.max(...ticks)).toBeLessThan(0.85 * (await ticksOf(leader)));
  });

  it('do little for a lone write', { timeout: TEST_MS }, async () => {
    const leader = await cluster.leader();
    const busy = await during(async () => {
      for (let n = 0; n < WRITES; n++) await leader.client.put('key', 'value');
    });
    const share = busy.ticks / idle.ticks;
    expect((busy.callbacks - share * idle.callbacks) / WRITES).toBeLessThan(16);
    expect((busy.writes - share * idle.writes) / WRITES).toBeLessThan(16);
  });

  it('load few modules', async () => {
    const { modules } = await countsOf(await cluster.leader());
    expect(modules).toBeGreaterThan(0);
    expect(modules).toBeLessThan(150);
  });
});
