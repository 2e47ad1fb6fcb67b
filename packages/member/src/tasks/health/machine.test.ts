/**
 * Goal: the machine finds each fault in time, acts only where that helps, and takes no pause for a fault. Method: a scene describes the
 * member's surroundings, and yields the facts of a step every 50 ms.
 */
import { describe, expect, it } from 'vitest';
import type { MemberId } from '../../ports/ids.js';
import { defaultMemberConfig } from '../../ports/member-config.js';
import { seededRandom } from '../../testing/memory-member.js';
import type { PeerResponse, Verdict } from './facts.js';
import { HealthMachine, type HealthSettings } from './machine.js';
import { decodeHealthReport, type HealthReport } from './report.js';
import { thresholdsOf } from './thresholds.js';

const [SELF, A, B] = [1n as MemberId, 2n as MemberId, 3n as MemberId];
const WELL: HealthReport = {
  isHealthy: true,
  leader: '2',
  silentMs: 0,
  diskMs: 3,
  appliedIndex: 9,
  doubtedPeers: [],
};
type Peer = Partial<HealthReport> | 'gone' | 'refusing' | 'etcd';

const CALM = {
  leader: A,
  receives: true,
  isReceived: true,
  syncMs: 3,
  isIdle: false,
  roundTripMs: 0,
  appliedIndex: 9,
  hasServed: true,
  isBehind: false,
  lossy: [] as readonly MemberId[],
  peers: [{}, {}] as readonly Peer[],
};
type Surroundings = Partial<typeof CALM>;
const ALONE: Surroundings = { receives: false, peers: ['gone', 'gone'] };

class Scene {
  readonly verdicts: Verdict[] = [];
  readonly #machine: HealthMachine;
  readonly #responses = new Map<MemberId, PeerResponse>();
  #syncs: { endedMs: number; tookMs: number }[] = [];
  #nowMs = 0;
  #receivedMs = 0;
  #provenMs = 0;
  #syncBeganMs = 0;

  constructor(settings: Partial<HealthSettings> = {}) {
    const limits = thresholdsOf(defaultMemberConfig);
    this.#machine = new HealthMachine({
      self: SELF,
      limits,
      stepAside: true,
      preVote: true,
      ...settings,
    });
    this.run(100);
  }

  get hasActed(): boolean {
    return this.verdicts.some((v) => v.health.isAside || v.handsOver || v.replacesLeader);
  }

  run(ms: number, surroundings: Surroundings = {}): Verdict {
    for (let left = ms; left > 50; left -= 50) this.step(surroundings);
    return this.step(surroundings);
  }

  msUntil(holds: (verdict: Verdict) => boolean, surroundings: Surroundings = {}): number {
    for (let ms = 50; ms <= 20_000; ms += 50) if (holds(this.step(surroundings))) return ms;
    return Infinity;
  }

  /** After a pause, the timer runs before the member sees what has arrived or ended meanwhile. */
  step(surroundings: Surroundings, pausedMs = 0): Verdict {
    const now = { ...CALM, ...surroundings };
    const nowMs = (this.#nowMs += 50 + pausedMs);
    const endedSilenceMs = now.receives && pausedMs === 0 ? nowMs - this.#receivedMs : 0;
    this.#receivedMs += endedSilenceMs;
    if (now.isReceived) this.#provenMs = nowMs;
    if (now.isIdle) this.#syncBeganMs = nowMs;
    const ageMs = nowMs - this.#syncBeganMs;
    if (pausedMs === 0 && ageMs >= now.syncMs) {
      this.#syncs = [...this.#syncs.slice(-15), { endedMs: nowMs, tookMs: ageMs }];
      this.#syncBeganMs = nowMs;
    }
    const verdict = this.#machine.step({
      ...now,
      nowMs,
      pausedMs,
      endedSilenceMs,
      readMs: now.isBehind ? -Infinity : nowMs,
      longestTtlMs: () => 0,
      quorum: now.peers.length === 0 ? 1 : 2,
      peers: [A, B].slice(0, now.peers.length).map((id) => ({
        id,
        hasServed: now.hasServed,
        isRefusing: now.peers[Number(id - A)] === 'refusing',
        loss: now.lossy.includes(id) ? 'lossy' : 'none',
        receivedMs: this.#receivedMs,
        awaitedMs: now.receives ? Infinity : this.#receivedMs,
        response: this.#responses.get(id),
      })),
      fromLeaderMs: now.leader === SELF ? -Infinity : this.#receivedMs,
      askedMs: now.isReceived ? Infinity : this.#provenMs,
      disk: {
        logSyncAgeMs: nowMs - this.#syncBeganMs,
        storeWaitMs: 0,
        recentLogSyncs: this.#syncs,
      },
    });
    for (const id of verdict.ask) {
      const peer = now.peers[Number(id - A)];
      if (peer === 'gone' || peer === 'refusing') continue;
      const report = peer === 'etcd' ? undefined : { ...WELL, ...peer };
      this.#responses.set(id, { askedMs: nowMs, receivedMs: nowMs, report });
    }
    this.verdicts.push(verdict);
    return verdict;
  }
}

const isAside = ({ health }: Verdict): boolean => health.isAside;
const isBack = ({ health }: Verdict): boolean => !health.isAside;
const replaces = ({ replacesLeader }: Verdict): boolean => replacesLeader;

const FAULTS: [string, Surroundings, number][] = [
  ['disk-slow', { syncMs: 300 }, 700],
  ['disk-stalled', { syncMs: Infinity }, 700],
  ['leader-unreachable', { receives: false, peers: ['gone', {}] }, 1000],
  ['leader-unreachable', { isReceived: false, peers: ['gone', {}] }, 1000],
  ['leader-unreachable', { lossy: [A], peers: [{ doubtedPeers: ['1'] }, {}] }, 100],
  ['isolated', ALONE, 1000],
  ['isolated', { ...ALONE, leader: SELF }, 1000],
];

describe.each(FAULTS)('%s (fault %#)', (cause, fault, ms) => {
  it('sends the clients away for as long as it lasts, and for a probation', () => {
    const scene = new Scene();
    expect(scene.msUntil(isAside, fault)).toBe(ms);
    expect(scene.msUntil(isBack, fault)).toBe(Infinity);
    expect(scene.step(fault, 500).health).toMatchObject({ state: 'sick', cause, isReady: false });
    expect(scene.run(cause === 'isolated' ? 50 : 2000).health.state).toBe('recovering');
    expect(scene.run(200).health.state).toBe('healthy');
  });

  it('is only shown without the setting', () => {
    const scene = new Scene({ stepAside: false });
    expect(scene.run(1500, fault).health).toMatchObject({
      state: 'sick',
      cause,
      isReady: cause === 'disk-slow',
    });
    expect(scene.run(100).health.state).toBe('healthy');
    expect(scene.hasActed || scene.verdicts.some((v) => v.holdsWrites)).toBe(false);
  });
});

it.each<[string, Surroundings]>([
  ['all disks are slow', { syncMs: 300, peers: [{ diskMs: 100 }, { diskMs: 100 }] }],
  ['the quorum needs its disk', { syncMs: Infinity, peers: [{}, 'gone'] }],
  ['a peer is on probation', { syncMs: 300, peers: [{}, { isHealthy: false }] }],
  ['the peers give no report', { syncMs: Infinity, peers: ['etcd', 'etcd'] }],
  ['it reaches only etcd', { receives: false, peers: ['gone', 'etcd'] }],
  ['its peer has no leader either', { receives: false, peers: ['gone', { silentMs: 900 }] }],
  ['its peer follows only it', { receives: false, peers: ['gone', { leader: '1' }] }],
  ['its only peer has never started', { receives: false, peers: ['gone'], hasServed: false }],
  ['its peers are down', { receives: false, peers: ['refusing', 'refusing'] }],
  ['the peer that may be up has no quorum', { receives: false, peers: ['refusing', 'gone'] }],
  ['it is a single member', { syncMs: Infinity, peers: [] }],
])('a leader does not act if %s', (_, fault) => {
  const scene = new Scene();
  expect(scene.run(10_000, { ...fault, leader: SELF }).health.state).toBe('degraded');
  expect(scene.hasActed).toBe(false);
});

it.each<[string, Surroundings]>([
  [
    'its leader is the lossy one',
    { lossy: [A], peers: [{ doubtedPeers: ['1', '3'] }, { doubtedPeers: ['2'] }] },
  ],
  ['it needs no lossy link', { leader: SELF, lossy: [A] }],
  ['the peers do not report their links', { lossy: [A, B], peers: ['etcd', 'etcd'] }],
  ['the others need it for their quorum', { lossy: [A], peers: [{}, { isHealthy: false }] }],
])('a member with a lossy link stays healthy if %s', (_, fault) => {
  expect(new Scene().run(10_000, fault).health.state).toBe('healthy');
});

it('a leader whose links lose packets hands over', () => {
  expect(new Scene().run(200, { leader: SELF, lossy: [A, B] }).handsOver).toBe(true);
});

it('takes its clients back as soon as its peers report that they were cut off too', () => {
  const scene = new Scene();
  scene.run(3000, ALONE);
  const cutOff = { isHealthy: false, leader: '0' };
  expect(scene.msUntil(isBack, { receives: false, peers: [cutOff, cutOff] })).toBeLessThanOrEqual(
    450,
  );
});

it('asks nobody while all is well, and tolerates single slow syncs', () => {
  const scene = new Scene();
  expect(scene.msUntil(({ ask }) => ask.length > 0)).toBe(Infinity);
  for (let n = 0; n < 10; n++) {
    scene.run(600, { syncMs: 600 });
    scene.run(50);
  }
  expect(scene.hasActed).toBe(false);
});

it('does not take pauses for the cure of a disk that is still slow', () => {
  const scene = new Scene();
  expect(scene.run(800, { syncMs: 800 }).health.state).toBe('recovering');
  for (let n = 0; n < 10; n++) {
    scene.step({ syncMs: 400 }, 150);
    expect(scene.run(1000, { syncMs: 400 }).health.isAside).toBe(true);
  }
  expect(scene.msUntil(isBack)).toBeLessThan(2500);
});

it.each([0, 12_000])(
  'keeps one judgement of a slow disk that idles for %i ms at a time',
  (idleMs) => {
    const scene = new Scene();
    const write = (): void => {
      scene.run(1500, { syncMs: 1500 });
      if (idleMs > 0) scene.run(idleMs, { isIdle: true });
    };
    write();
    write();
    scene.verdicts.length = 0;
    for (let n = 0; n < 5; n++) write();
    expect([...new Set(scene.verdicts.map(({ health }) => health))]).toMatchObject([
      { state: 'sick' },
    ]);
    expect(scene.run(33_000, { isIdle: true }).health.state).toBe('healthy');
  },
);

it('finds a slow disk although it idles between its syncs', () => {
  const scene = new Scene();
  for (let n = 0; n < 3; n++) {
    scene.run(400, { syncMs: 400 });
    scene.run(500, { isIdle: true });
  }
  expect(scene.hasActed).toBe(true);
});

it('stays aside with a slow disk until healthy peers have done no better for a while', () => {
  const scene = new Scene();
  const beside = (diskMs: number): Surroundings => ({ syncMs: 400, peers: [{}, { diskMs }] });
  scene.run(2000, beside(3));
  expect(scene.run(2000, beside(300)).health.isAside).toBe(true);
  expect(scene.msUntil(isBack, beside(150))).toBe(Infinity);
  expect(scene.run(3500, beside(300)).health.state).toBe('degraded');
});

it('doubles the probation at each relapse, and waits until it has caught up', () => {
  const scene = new Scene();
  const probationSeconds = (): number => {
    scene.run(2000, ALONE);
    return Math.floor(scene.msUntil(isBack) / 1000);
  };
  expect(Array.from({ length: 5 }, probationSeconds)).toEqual([0, 2, 4, 8, 16]);
  scene.run(10_000);
  expect(probationSeconds()).toBe(0);
  scene.run(2000, ALONE);
  expect(scene.msUntil(isBack, { isBehind: true })).toBe(Infinity);
  expect(scene.msUntil(isBack)).toBe(50);
});

it('replaces a silent leader after a time that follows the timeouts and the round trip', () => {
  const limits = thresholdsOf({ heartbeatIntervalMs: 100, electionTimeoutMs: 5000 });
  expect(new Scene().msUntil((v) => v.holdsWrites, ALONE)).toBe(100);
  expect(new Scene().msUntil(replaces, ALONE)).toBe(350);
  expect(new Scene().msUntil(replaces, { ...ALONE, roundTripMs: 100 })).toBe(550);
  expect(new Scene({ limits }).msUntil(replaces, ALONE)).toBe(1750);
  expect(new Scene({ preVote: false }).msUntil(replaces, ALONE)).toBe(Infinity);
});

it('learns that its leader pauses', () => {
  const scene = new Scene();
  for (let n = 0; n < 30; n++) {
    scene.run(900, { receives: false, peers: ['gone', { silentMs: 500 }] });
    scene.run(100);
  }
  expect(scene.verdicts.filter(replaces)).toHaveLength(1);
  scene.run(61_000);
  expect(scene.msUntil(replaces, ALONE)).toBe(350);
});

it('soon forgets one burst of pauses', () => {
  const scene = new Scene();
  for (let n = 0; n < 4; n++) scene.step({}, 1000);
  scene.run(5100);
  expect(scene.msUntil(replaces, ALONE)).toBe(350);
});

it('does not hand over for a while after frequent changes of leader', () => {
  const scene = new Scene();
  for (const leader of [B, A, SELF]) scene.run(1000, { leader });
  expect(scene.msUntil((v) => v.handsOver, { leader: SELF, syncMs: 300 })).toBe(Infinity);
  expect(scene.run(10_000, { leader: SELF, syncMs: 300 }).handsOver).toBe(true);
});

describe.each(Array.from({ length: 20 }, (_, seed) => seed))('seed %i', (seed) => {
  it('takes no pause of its own for a fault', () => {
    const random = seededRandom(seed);
    const scene = new Scene();
    const leader = seed % 2 === 0 ? SELF : A;
    for (let n = 0; n < 100; n++) {
      scene.step({ leader }, random(n % 10 === 0 ? 20_000 : 1000));
      scene.run(random(3) * random(300), { leader });
    }
    expect(scene.hasActed).toBe(false);
  });

  it('after any faults, takes its clients back if its peers are unwell, and heals', () => {
    const random = seededRandom(seed);
    const scene = new Scene();
    const anyFault = (): Surroundings => FAULTS[random(FAULTS.length + 3)]?.[1] ?? {};
    for (let n = 0; n < 30; n++) scene.run(random(3000), { ...anyFault(), ...anyFault() });
    expect(scene.hasActed).toBe(true);
    const peers = [{ isHealthy: false }, { isHealthy: false }];
    expect(scene.run(2000, { ...anyFault(), peers }).health.isAside).toBe(false);
    expect(scene.run(200).health.state).toBe('healthy');
  });
});

it('reads only well-formed reports', () => {
  const read = (value: unknown) => decodeHealthReport(Buffer.from(JSON.stringify(value)));
  expect(read({ ...WELL, later: 1 })).toEqual(WELL);
  for (const bad of [null, '404', { ...WELL, diskMs: -1 }, { ...WELL, silentMs: '0' }])
    expect(read(bad)).toBeUndefined();
});
