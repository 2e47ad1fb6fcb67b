/** Installs members' folders on a machine whose files are in a temporary folder, and whose service only records what it has started. */
import { once } from 'node:events';
import * as fs from 'node:fs';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { dirname, join } from 'node:path';
import { freePort, temporaryDirectory } from '@kv/harness';
import { freeSpace, SimulatedKill, withStepHook } from '@kv/mvcc/offline';
import { describe, expect, it } from 'vitest';
import type { Condition } from '../model/machine-report.js';
import { tryLock } from './files.js';
import { requireQuorumWithout } from './guards.js';
import { applyPlan, ensureStarted, lockMachine, markForRestart } from './install.js';
import { practiceMachine } from './laptop/machines.js';
import type { Machine } from './machine.js';
import { endMaintenance } from './maintenance.js';
import { readMemberCopy } from './member-copy.js';
import { perform, type Target } from './perform.js';
import { otherMembers } from './probes.js';
import { readInstalled } from './read-installed.js';
import { awaitMember } from './readiness.js';
import { reportOn } from './report.js';
import { restorePreviousSettings } from './roll-back.js';
import { planInstall } from './survey.js';

interface Folder {
  readonly name?: string;
  readonly clusterId?: string;
  readonly version?: number;
  readonly dataId?: string;
  readonly adoptsData?: true;
  readonly snapshot?: { readonly name: string; readonly bytes: number };
  readonly setting?: string;
  readonly files?: Record<string, string>;
}

const RESTORE: Folder = {
  version: 6,
  dataId: 'restored',
  setting: 'ETCD_INITIAL_CLUSTER_TOKEN=new',
  files: { 'restore.key': 'secret' },
};
const DATA = 'machines/m1/data';
const INSTALLED = 'machines/m1/installed';
const WAL = `${DATA}/member/wal/0.wal`;

class Rig implements Disposable {
  readonly directory = temporaryDirectory();
  readonly lines: string[] = [];
  /** The installed settings at each start. */
  readonly starts: string[] = [];
  isRunning = false;
  readonly machine: Machine = {
    ...practiceMachine(this.directory.path, 'm1'),
    service: {
      isAvailable: () => true,
      currentRun: () => (this.isRunning ? String(this.starts.length) : undefined),
      restart: () => this.boot(),
      forceNewCluster: () => this.boot(),
      stop: () => {
        this.isRunning = false;
        return Promise.resolve();
      },
      describeExit: () => 'The disk is full.',
    },
  };

  /** Starts what is installed. A member without data labels its new WAL with the data ID, and with the key that it could read. */
  boot(): Promise<void> {
    const files = this.files();
    const dataId = readInstalled(this.machine.places)?.manifest.dataId ?? '';
    if (!(WAL in files))
      this.write(
        `${DATA}/member/label`,
        readInstalled(this.machine.places)?.settings.get('KV_DATA_LABEL') ?? '',
      );
    if (!(WAL in files))
      this.write(WAL, `${dataId} ${files[`${INSTALLED}/restore.key`] ?? 'without a key'}`);
    this.starts.push(files[`${INSTALLED}/etcd.env`] ?? '');
    this.isRunning = true;
    return Promise.resolve();
  }

  path = (name: string): string => join(this.directory.path, name);
  print = (line: string): void => void this.lines.push(line);

  write(name: string, text: string): void {
    fs.mkdirSync(dirname(this.path(name)), { recursive: true });
    fs.writeFileSync(this.path(name), text);
  }

  files(): Record<string, string> {
    return Object.fromEntries(
      fs
        .readdirSync(this.directory.path, { recursive: true, encoding: 'utf8' })
        .filter((name) => !name.endsWith('.lock') && fs.statSync(this.path(name)).isFile())
        .map((name) => [name.replaceAll('\\', '/'), fs.readFileSync(this.path(name), 'utf8')]),
    );
  }

  copy({ name = 'm1', setting = '', files, ...changes }: Folder = {}): this {
    const urls = { clientUrl: '', peerUrl: '', metricsUrl: '' };
    const manifest = {
      format: 1,
      name,
      clusterId: 'a',
      version: 5,
      dataId: 'first',
      secrets: ['restore.key'],
      ...urls,
      ...changes,
    };
    const paths =
      'ETCD_TRUSTED_CA_FILE=/etc/etcd/ca.crt\nETCD_INITIAL_RESTORE_IDENTITY=/etc/etcd/restore.key';
    const all = {
      'member.json': JSON.stringify(manifest),
      'etcd.env': `ETCD_NAME=${name}\n${paths}\n${setting}\n`,
      'ca.crt': 'first CA',
      ...files,
    };
    for (const [file, text] of Object.entries(all)) this.write(`copy/${file}`, text);
    return this;
  }

  async install(setsAside = false): Promise<void> {
    await applyPlan(
      await planInstall(
        readMemberCopy(this.path('copy')),
        this.machine,
        { setsAside, evicts: setsAside },
        () => Promise.resolve({ obstacles: [], warnings: [] }),
      ),
      this.print,
    );
    await ensureStarted(this.machine);
  }

  async expectRefusal(message: string, setsAside = false): Promise<void> {
    const state = (): unknown => [this.files(), this.isRunning, this.starts.length];
    const before = state();
    await expect(this.install(setsAside)).rejects.toThrow(message);
    expect(state()).toEqual(before);
  }

  /** Returns false if the install has fewer steps. */
  killAt(step: number): Promise<boolean> {
    let count = 0;
    const hook = (): void => {
      if (count++ === step) throw new SimulatedKill();
    };
    return withStepHook(hook, () => this.install(true)).then(
      () => false,
      (error: unknown) => {
        expect(error).toBeInstanceOf(SimulatedKill);
        return true;
      },
    );
  }

  [Symbol.dispose](): void {
    this.directory.remove();
  }
}

async function installed(): Promise<Rig> {
  const rig = new Rig();
  await rig.copy().install();
  return rig;
}

describe('install', () => {
  it('sets no data aside if the disk has room for the snapshot, but not for its store too', async () => {
    using rig = await installed();
    await rig.machine.service.stop();
    const bytes = Math.round(0.7 * freeSpace(rig.path(DATA)));
    rig.copy({
      ...RESTORE,
      snapshot: { name: 'restore-1.db', bytes },
      files: { 'restore-1.db': '' },
    });
    await rig.expectRefusal(`not enough space for ${rig.path(DATA)}`, true);
  });

  it('restarts a member only for a setting that has an effect', async () => {
    using rig = await installed();
    await rig.install();
    await rig
      .copy({
        version: 6,
        setting: '# a comment\nETCD_INITIAL_CLUSTER=x',
        files: { 'ca.crt': 'next CA' },
      })
      .install();
    expect(rig.files()[`${INSTALLED}/ca.crt`]).toBe('next CA');
    expect(rig.starts).toHaveLength(1);
    await rig.copy({ version: 6, setting: 'ETCD_LOG_LEVEL=warn' }).install();
    await rig.copy({ version: 6 }).install();
    expect(rig.starts.map((text) => text.includes('=warn'))).toEqual([false, true, false]);
  });

  it.each<[string, Folder]>([
    ['an older copy', { version: 4 }],
    ['the member m1 of another cluster', { clusterId: 'b' }],
    ['the member m1 of this cluster', { name: 'm2' }],
    ['--cancel', RESTORE],
    ['move its data first', { setting: 'ETCD_DATA_DIR=elsewhere' }],
    ['ca.crt, which is missing or empty', { files: { 'ca.crt': '' } }],
    [
      'jwt.key, which is missing',
      { setting: 'ETCD_AUTH_TOKEN=jwt,priv-key=/etc/etcd/jwt.key,ttl=5m' },
    ],
    ['not a complete revocation list', { setting: 'ETCD_PEER_CRL_FILE=/etc/etcd/ca.crt' }],
    [
      'key is unusable',
      { setting: 'ETCD_CERT_FILE=/etc/etcd/ca.crt\nETCD_KEY_FILE=/etc/etcd/ca.crt' },
    ],
  ])('changes nothing and says: %s', async (message, folder) => {
    using rig = await installed();
    await rig.copy(folder).expectRefusal(message);
  });

  it.each([RESTORE, { dataId: 'replaced' }])(
    'takes no data from a running member: $dataId',
    async (folder) => {
      using rig = await installed();
      for (const setsAside of [false, true])
        await rig.copy(folder).expectRefusal('running with its data', setsAside);
      rig.isRunning = false;
      await rig.expectRefusal('--set-aside-data');
    },
  );

  it('keeps its own data for a folder that adopts them, but never foreign ones', async () => {
    using rig = await installed();
    await rig.copy({ dataId: 'unknown', adoptsData: true }).install(true);
    expect(rig.starts).toHaveLength(1);
    rig.isRunning = false;
    fs.rmSync(rig.path(DATA), { recursive: true });
    rig.write(WAL, 'below the mount');
    await rig.expectRefusal('has not created');
    await rig.install(true);
    expect(
      Object.entries(rig.files()).find(([, text]) => text === 'below the mount')?.[0],
    ).toContain('set-aside-');
  });

  it('says when nothing has changed, and refuses a copy inside the copy', async () => {
    using rig = await installed();
    await rig.copy({ version: 6 }).install();
    await rig.copy({ version: 6, files: { 'ca.crt': 'next CA' } }).install();
    expect(rig.lines.map((line) => line.includes('nothing has changed'))).toEqual([
      false,
      true,
      false,
    ]);
    rig.write('copy/m1/member.json', rig.files()['copy/member.json'] ?? '');
    await rig.expectRefusal('a second copy inside the first');
  });

  it('restarts a voter unless that costs a quorum which could be kept', async () => {
    using rig = await installed();
    const refused: string[] = [];
    // Each sign says whether a voter serves. The first is this member.
    for (const signs of ['+', '++', '+++', '++-', '-+-', '-++', '---', '+++-', '++++-', '+++--']) {
      const voters = signs.split('').map((sign, index) => ({
        name: `m${index + 1}`,
        isSelf: index === 0,
        problem: sign === '+' ? undefined : 'down',
      }));
      await requireQuorumWithout(rig.machine, 'm1', () => Promise.resolve(voters)).catch(() =>
        refused.push(signs),
      );
    }
    expect(refused).toEqual(['++-', '-+-', '+++-', '+++--']);
  });

  it('yields to a busy port, to another command, and to the member of another cluster', async () => {
    using rig = await installed();
    const port = await freePort();
    await using server = createServer().listen(port, '127.0.0.1');
    await once(server, 'listening');
    await rig
      .copy({ setting: `ETCD_LISTEN_PEER_URLS=https://127.0.0.1:${port}` })
      .expectRefusal(`needs 127.0.0.1:${port}`);
    await rig.copy({ clusterId: 'b' }).expectRefusal('another member is running', true);
    using _lock = lockMachine(rig.machine);
    await rig.copy({ version: 6 }).expectRefusal('another command');
  });

  it("sets etcd's data and files aside only on request, and not while they are in use", async () => {
    using rig = new Rig().copy();
    const store = `${DATA}/default/member/snap/db`;
    rig.write(store, 'their data');
    await rig.expectRefusal('did not install');
    rig.write(`${INSTALLED}/ca.crt`, 'their CA');
    rig.write(`${INSTALLED}/etcd.env`, 'their settings');
    {
      using _lock = tryLock(rig.path(`${store}.lock`));
      await rig.expectRefusal('a running process', true);
    }
    await rig.install(true);
    const aside = Object.entries(rig.files()).filter(([name]) => name.includes('set-aside-'));
    expect(aside.map(([, text]) => text).sort()).toEqual([
      'their CA',
      'their data',
      'their settings',
    ]);
  });

  it("keeps a practice member out of the laptop's own /var/lib/etcd", async () => {
    using rig = new Rig();
    await rig.copy({ setting: 'ETCD_AUDIT_LOG=/var/lib/etcd/audit.log' }).install();
    expect(readInstalled(rig.machine.places)?.settings.get('ETCD_AUDIT_LOG')).toBe(
      `${rig.path(DATA)}/audit.log`,
    );
  });

  it('keeps a copy of settings that were edited on the machine', async () => {
    using rig = await installed();
    fs.appendFileSync(rig.machine.places.settings, 'ETCD_LOG_LEVEL=debug\n');
    await rig.install();
    expect(rig.lines.join()).toContain('was edited');
    expect(Object.values(rig.files()).join()).toContain('=debug');
    expect(rig.starts[1]).not.toContain('=debug');
  });

  it('clears the record of the old cluster before a restore, and does not install the key again afterwards', async () => {
    using rig = await installed();
    fs.renameSync(rig.path(WAL), rig.path(`${DATA}/member/cluster.json`));
    await rig.copy(RESTORE).install();
    expect(rig.files()[`${DATA}/member/cluster.json`]).toBeUndefined();
    await wait(rig, [{ state: 'ready' }], 2);
    await rig.copy(RESTORE).install();
    expect(Object.values(rig.files())).not.toContain('secret');
  });
});

describe('an install that is killed at each of its steps', () => {
  it('does not forget the restart', async () => {
    using rig = await installed();
    let step = 0;
    for (; await rig.copy({ setting: `ETCD_BACKUP_KEEP=${step}` }).killAt(step); step++) {
      await rig.install();
      expect(rig.starts.at(-1)).toContain(`KEEP=${step}\n`);
    }
    expect(step).toBeGreaterThan(5);
  });

  it('can still go back to the flags with which the member last ran', async () => {
    let step = 0;
    for (; ; step++) {
      using rig = await installed();
      const { places } = rig.machine;
      const wasKilled = await rig
        .copy({ version: 6, setting: 'ETCD_LOG_LEVEL=wrong' })
        .killAt(step);
      await rig.install();
      const isBack = restorePreviousSettings(places, () => {
        markForRestart(places);
      });
      await ensureStarted(rig.machine);
      expect(isBack).toBe(true);
      expect(rig.starts.at(-1)).not.toContain('=wrong');
      expect(readInstalled(places)).toMatchObject({ isEdited: false, manifest: { version: 6 } });
      if (!wasKilled) break;
    }
    expect(step).toBeGreaterThan(5);
  });

  it('brings the data back after a cancelled restore', async () => {
    let step = 0;
    for (; ; step++) {
      using rig = await installed();
      rig.write(WAL, 'old data');
      rig.isRunning = false;
      await rig.copy(RESTORE).install(true);
      // The member waits for the other founders, so it has a store but no WAL.
      rig.write(`${DATA}/member/snap/db`, '');
      fs.rmSync(rig.path(WAL));
      const wasKilled = await rig.copy({ version: 7 }).killAt(step);
      await rig.install();
      expect(rig.files()[WAL]).toBe('old data');
      expect(Object.keys(rig.files()).join()).not.toMatch(/restore\.key/);
      if (!wasKilled) break;
    }
    expect(step).toBeGreaterThan(10);
  });

  it.each([false, true])(
    'keeps the old data, and restores once (the machine reboots: %s)',
    async (reboots) => {
      let step = 0;
      for (; ; step++) {
        using rig = await installed();
        rig.write(WAL, 'old data');
        rig.isRunning = false;
        if (!(await rig.copy(RESTORE).killAt(step))) break;
        if (reboots) await rig.boot();
        rig.isRunning = false;
        await rig.install(true);
        await wait(rig, [{ state: 'ready' }], 2);
        const { [WAL]: wal, ...others } = rig.files();
        expect(wal).toBe('restored secret');
        expect(
          Object.values(others).filter((text) => /^(old data|secret|restored)/.test(text)),
        ).toEqual(['old data']);
      }
      expect(step).toBeGreaterThan(15);
    },
  );
});

/** The member goes through `conditions`, one each second, while `running` of the two other members respond. */
function wait(
  rig: Rig,
  conditions: readonly Condition[],
  running: number,
  expected: readonly string[] = [],
): Promise<boolean> {
  let second = 0;
  const isExpected = (name: string): boolean => expected.includes(name);
  return awaitMember(rig.machine, { waitMs: 60_000, isExpected }, rig.print, {
    conditionOf: () =>
      Promise.resolve(conditions[second] ?? { state: 'silent', reason: 'no response' }),
    peersOf: () =>
      Promise.resolve(
        ['m2', 'm3'].map((name, index) => ({
          name,
          problem: index < running ? undefined : 'not running',
        })),
      ),
    pause: () => {
      second++;
      return Promise.resolve();
    },
    nowMs: () => second * 1000,
  });
}

describe('the wait for a member', () => {
  it('reports a member that exits while its peers are asked', async () => {
    using rig = await installed();
    let second = 0;
    const waiting = awaitMember(rig.machine, { waitMs: 60_000 }, rig.print, {
      conditionOf: () => Promise.resolve({ state: 'waiting', reason: 'it waits' }),
      peersOf: () => {
        if (second > 0) rig.isRunning = false;
        return Promise.resolve(['m2', 'm3'].map((name) => ({ name, problem: 'socket hang up' })));
      },
      pause: () => {
        second++;
        return Promise.resolve();
      },
      nowMs: () => second * 1000,
    });
    await expect(waiting).rejects.toThrow('m1 has exited');
  });

  it('goes on while the members that miss their probes are starting too', async () => {
    using rig = await installed();
    const founding: Condition = { state: 'waiting', reason: 'it waits', phase: 'founding' };
    const conditions: Condition[] = [...Array<Condition>(12).fill(founding), { state: 'ready' }];
    expect(await wait(rig, conditions, 0, ['m2', 'm3'])).toBe(true);
    expect(await wait(rig, conditions, 0, ['m2'])).toBe(false);
  });

  it.each([
    ['founding', 2],
    ['repairing', 2],
    ['starting', 1],
  ])('in the phase %s lasts only if %i of the others run', async (phase, needed) => {
    using rig = await installed();
    const conditions: Condition[] = [
      ...Array<Condition>(12).fill({ state: 'waiting', reason: 'it waits', phase }),
      { state: 'ready' },
    ];
    await wait(rig, conditions, needed - 1);
    expect(rig.lines.at(-1)).toBe('  m3: not running');
    await wait(rig, conditions, needed);
    expect(rig.lines.slice(-2)).toEqual(['m1: it waits', 'm1 is ready.']);
  });

  it.each([
    [3, []],
    [12, ['m1: no leader; look']],
  ])('gives advice only if the start is slow: %i s', async (seconds, lines) => {
    using rig = await installed();
    const waiting: Condition = {
      state: 'waiting',
      phase: 'starting',
      reason: 'no leader',
      hint: 'look',
    };
    await wait(rig, [...Array<Condition>(seconds).fill(waiting), { state: 'ready' }], 2);
    expect(rig.lines.slice(1, -1)).toEqual(lines);
  });

  it('follows a member that has moved since the install', () => {
    using rig = new Rig();
    const settings = new Map([
      ['ETCD_NAME', 'm1'],
      ['ETCD_INITIAL_CLUSTER', 'm1=https://a:1,m2=https://b:1,m3=https://c:1'],
    ]);
    const names = (): string[] =>
      otherMembers(settings, rig.machine.places).map(({ name }) => name);
    expect(names()).toEqual(['m2', 'm3']);
    rig.write(`${DATA}/member/cluster.json`, '{"peerUrls":["https://d:1","https://c:1"]}');
    expect(names()).toEqual(['d:1', 'm3']);
  });

  it.each([
    [undefined, /no data\. Repeat the command to wait longer$/],
    ['restore a backup', /no data; restore a backup$/],
  ])('advises to wait longer only if the member has no hint (%s)', async (hint, message) => {
    using rig = await installed();
    const waiting: Condition = { state: 'waiting', phase: 'founding', reason: 'no data', hint };
    await expect(wait(rig, Array<Condition>(1000).fill(waiting), 2)).rejects.toThrow(message);
  });

  it('fails after its time, and when the member exits', async () => {
    using rig = await installed();
    await expect(wait(rig, [], 2)).rejects.toThrow('not ready yet: no response');
    const waiting = wait(rig, [], 2);
    await rig.boot();
    await expect(waiting).rejects.toThrow('m1 has exited. The disk is full.');
  });
});

describe('a member in maintenance', () => {
  const targetOf = ({ machine }: Rig): Target => ({
    machine,
    identity: { name: 'm1', clusterId: 'a' },
    folder: 'm1',
  });

  it('gets new files, but neither an install nor a restart starts it', async () => {
    using rig = new Rig();
    await rig.copy().install();
    await perform(targetOf(rig), { type: 'stop', isMaintenance: true }, rig.print);
    await rig
      .copy({ version: 6, setting: 'ETCD_LOG_LEVEL=warn', files: { 'ca.crt': 'new' } })
      .install();
    expect(await perform(targetOf(rig), { type: 'restart', waitMs: 0 }, rig.print)).toBe(
      'in-maintenance',
    );
    expect(await perform(targetOf(rig), { type: 'stop' }, rig.print)).toBe('in-maintenance');
    expect([rig.isRunning, rig.files()[`${INSTALLED}/ca.crt`]]).toEqual([false, 'new']);
    expect((await reportOn(rig.machine)).member).toMatchObject({
      version: 6,
      isInMaintenance: true,
      isRunning: false,
      hasData: true,
    });
    endMaintenance(rig.machine);
    await ensureStarted(rig.machine);
    expect(rig.starts.at(-1)).toContain('ETCD_LOG_LEVEL=warn');
  });

  it('does not keep another member from starting on its machine', async () => {
    using rig = new Rig();
    await rig.copy().install();
    await perform(targetOf(rig), { type: 'stop', isMaintenance: true }, rig.print);
    await rig.copy({ name: 'm2' }).install(true);
    expect(rig.isRunning).toBe(true);
    await expect(perform(targetOf(rig), { type: 'stop' }, rig.print)).rejects.toMatchObject({
      problem: { code: 'other-member' },
    });
  });
});

it("reports the backup's missing mount for a small member only while it needs the target", async () => {
  using rig = new Rig();
  let leads = 0;
  await using metrics = createHttpServer(({ url }, response) => {
    const body = url === '/metrics' ? `etcd_server_is_leader ${leads}\n` : '{"name": "m1"}';
    response.setHeader('connection', 'close').end(body);
  });
  const port = await freePort();
  const machine: Machine = {
    ...rig.machine,
    missingMounts: () => [{ code: 'backup-mount-missing', text: 'it is not mounted' }],
  };
  const codes = async () => (await reportOn(machine)).member?.problems.map(({ code }) => code);
  await rig.copy().install();
  expect(await codes()).toEqual(['backup-mount-missing']);
  const setting = `ETCD_LEADER_PRIORITY=-1\nETCD_LISTEN_METRICS_URLS=http://127.0.0.1:${port}`;
  await rig.copy({ version: 6, setting }).install();
  await once(metrics.listen(port, '127.0.0.1'), 'listening');
  expect(await codes()).toEqual([]);
  leads = 1;
  expect(await codes()).toEqual(['backup-mount-missing']);
  leads = 0;
  fs.rmSync(rig.path(WAL));
  expect(await codes()).toEqual(['backup-mount-missing']);
});
