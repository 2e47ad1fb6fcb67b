/**
 * Goal: wherever a start ends, the next one serves the same member with the same data, or refuses and loses nothing, even with other flags.
 * Method: real daemons start in this process, on real directories. The steps that write are wrapped from outside, so their order is that of
 * `start.ts`. A crash is an exception after a step: no later step runs, and the files are closed. Crashes within a step, and the loss of
 * unsynced writes, are left to the tests of that step. A seed chooses the flags of the next start. `KV_EFFORT=2` crashes every kind of start
 * after every step.
 */
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLogger, utf8 } from '@kv/base';
import { addressArgs, freePorts, initialClusterArgs } from '@kv/harness';
import { isLong, runSeed } from '@kv/harness/campaign';
import { initialStateFolder, type Member } from '@kv/member';
import { seededRandom } from '@kv/member/testing';
import { kvService, maintenanceService, PutRequest, RangeRequest } from '@kv/proto';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { parseConfig } from '../config/parse-config.js';
import type { GrpcClient } from '../grpc-client.js';
import { Connection } from '../join/connection.js';
import { recordFile } from '../join/record-file.js';
import { holdsEtcd } from './adopt-etcd.js';
import { Daemon } from './daemon.js';
import * as open from './stages/open.js';
import * as prepare from './stages/prepare.js';
import * as serve from './stages/serve.js';

const MODES = ['plain', 'root', 'join', 'follow', 'embedded'] as const;
type Mode = (typeof MODES)[number];
/** The first start has the flags of a mode on an empty directory, or plain flags on etcd's. */
type Kind = Mode | 'takeover';
type Step = keyof typeof prepare | keyof typeof open | keyof typeof serve;
type Run = (...args: unknown[]) => unknown;

/** The steps that write, each with the kinds of start for which it matters most. */
const WRITING: readonly (readonly [Step, readonly Kind[]])[] = [
  ['awaitReady', ['join']],
  ['connectMember', ['plain']],
  ['createDirectories', ['embedded']],
  ['ensureFollowerStore', ['follow']],
  ['loadMember', ['join', 'root']],
  ['protectCopy', ['follow']],
  ['recordHolder', ['embedded']],
  ['removeInitialState', ['root']],
  ['removeJoinRecord', ['join']],
  ['repairDamage', ['join']],
  ['startMember', ['join', 'takeover']],
  ['takeOverEtcd', ['takeover']],
];

const KEY = utf8('origin');
const CRASH = new Error('crash');
const folder = mkdtempSync(join(tmpdir(), 'kv-start-'));
const etcdDir = join(folder, 'etcd');
const passwordFile = join(folder, 'password');
const [client = '', peer = '', otherClient = '', otherPeer = ''] = (await freePorts(4)).map(
  (port) => `http://127.0.0.1:${port}`,
);
const OWN = { name: 'own', client, peer };
/** The cluster that is joined or followed. */
const OTHER = { name: 'other', client: otherClient, peer: otherPeer };
const FLAGS: Record<Mode, readonly string[]> = {
  plain: [],
  root: [
    ...initialClusterArgs([{ name: OWN.name, peerUrl: peer }]),
    `--initial-root-password-file=${passwordFile}`,
  ],
  join: [`--join=${OTHER.client}`],
  follow: [`--follow=${OTHER.client}`],
  embedded: [],
};
const logged: string[] = [];
const daemons: Daemon[] = [];
const newDirectory = (): string => mkdtempSync(join(folder, 'data-'));

async function start(mode: Mode, dataDir: string, at = OWN, ...more: string[]): Promise<Daemon> {
  const flags = [
    ...addressArgs({ name: at.name, dataDir, clientUrl: at.client, peerUrl: at.peer }),
    '--bcrypt-cost=4',
    '--io-threads=0',
    ...FLAGS[mode],
    ...more,
  ];
  const parsed = parseConfig(flags, {}, () => ({ error: 'no file' }));
  if (parsed.type !== 'run') throw new Error(JSON.stringify(parsed));
  const daemon = await Daemon.start({
    ...parsed,
    logger: { ...silentLogger, log: (_, message) => void logged.push(message) },
    transport: 'http2',
    warmsUp: false,
    budgetBytes: 2 ** 28,
    memory: () => ({ of: 'heap', usedBytes: 0, limitBytes: 2 ** 30 }),
    isStandalone: mode === 'embedded',
  });
  daemons.push(daemon);
  return daemon;
}

async function ask<T>(
  at: typeof OWN,
  use: (grpc: GrpcClient) => Promise<T>,
  user = '',
): Promise<T> {
  const files = { passwordFile, caFile: '', certFile: '', keyFile: '' };
  const connection = new Connection(at.client, {
    settings: { addresses: [at.client], user, password: '', ...files },
    flag: '--join',
    limits: { dialTimeoutMs: 60_000, requestTimeoutMs: 60_000 },
    explain: ({ error }) => Promise.resolve(new Error('no connection', { cause: error })),
  });
  try {
    return await use(await connection.connect());
  } finally {
    connection.close();
  }
}

async function startWithKey(dataDir: string, at: typeof OWN, value: string): Promise<Daemon> {
  const daemon = await start('plain', dataDir, at);
  await ask(at, (grpc) =>
    grpc.call(kvService.put, PutRequest.create({ key: KEY, value: utf8(value) })),
  );
  return daemon;
}

// Our WAL and our snapshots have etcd's formats, so together they make a directory of etcd.
beforeAll(async () => {
  writeFileSync(passwordFile, 'secret\n');
  const dataDir = newDirectory();
  const daemon = await startWithKey(dataDir, OWN, 'etcd');
  const blobs: Buffer[] = [];
  await ask(OWN, async (grpc) => {
    const { path, request, response } = maintenanceService.snapshot;
    const call = await grpc.stream(path, new AbortController().signal);
    call.send(request.encode({}));
    call.finish();
    for await (const bytes of call) blobs.push(Buffer.from(response.decode(bytes).blob));
  });
  await daemon.stop();
  const filter = (path: string): boolean => path.endsWith('wal');
  cpSync(join(dataDir, 'member/wal'), join(etcdDir, 'member/wal'), { recursive: true, filter });
  mkdirSync(join(etcdDir, 'member/snap'));
  const digestBytes = 32;
  writeFileSync(join(etcdDir, 'member/snap/db'), Buffer.concat(blobs).subarray(0, -digestBytes));
});

afterEach(async () => {
  vi.restoreAllMocks();
  logged.length = 0;
  await Promise.all(daemons.splice(0).map((daemon) => daemon.abort()));
  for (const path of globSync(join(folder, 'data-*'))) rmSync(path, { recursive: true });
});

afterAll(() => {
  rmSync(folder, { recursive: true });
});

function wrap(step: Step, make: (inner: Run) => Run): void {
  const stage = [prepare, open, serve].find((each) => step in each) as unknown as Record<Step, Run>;
  const real = stage[step];
  const spy = vi.spyOn(stage, step);
  spy.mockImplementation(make(spy.getMockImplementation() ?? real));
}

/** Calls `next` whenever the step has finished. A synchronous step stays synchronous. */
function after(step: Step, next: (result: unknown) => unknown): void {
  wrap(step, (inner) => (...args) => {
    const result = inner(...args);
    if (result instanceof Promise) return result.then(next).then(() => result as unknown);
    next(result);
    return result;
  });
}

/** Plants a defect: `first` runs only after `second`. */
function swap(first: Step, second: Step): void {
  let postponed: Run | undefined;
  wrap(first, (inner) => (...args) => {
    postponed = () => inner(...args);
  });
  after(second, () => postponed?.());
}

/** The starts on one directory, with a model of what it holds. */
class History {
  readonly #dataDir = newDirectory();
  /** The kind of start that has given the directory its data. */
  #origin: Kind | undefined;
  #isEtcd = false;
  /** An embedded start creates `member` for its lock, and `--follow` takes any such folder for another member's. */
  #wasEmbedded = false;
  #crashAfter: Step | undefined;
  #member: Member | undefined;
  readonly #done = new Set<Step>();
  readonly #identities = new Set<string>();

  static async begin(kind: Kind, next: Mode): Promise<History> {
    if ([kind, next].some((mode) => mode === 'join' || mode === 'follow')) {
      await startWithKey(newDirectory(), OTHER, 'other');
    }
    return new History(kind);
  }

  private constructor(kind: Kind) {
    if (kind === 'takeover') {
      cpSync(etcdDir, this.#dataDir, { recursive: true });
      this.#origin = kind;
      this.#isEtcd = true;
    }
    after('loadMember', (loaded) => {
      this.#member = (loaded as open.Loaded).member;
      const { clusterId, memberId } = this.#member.view();
      this.#identities.add(`${clusterId} ${memberId}`);
    });
    for (const [step] of WRITING) {
      after(step, () => {
        this.#done.add(step);
        if (step === this.#crashAfter) throw CRASH;
      });
    }
  }

  async crash(mode: Mode, step: Step): Promise<void> {
    this.#crashAfter = step;
    await expect(start(mode, this.#dataDir)).rejects.toBe(CRASH);
    this.#crashAfter = undefined;
    await this.#member?.close();
    this.#note(mode);
  }

  /** Returns whether the member has served. */
  async restart(mode: Mode): Promise<boolean> {
    const refusal = this.#refusalOf(mode);
    const starting = start(mode, this.#dataDir);
    if (refusal !== undefined) {
      const outcome = await starting.then(() => 'it serves', String);
      expect(holdsEtcd(this.#dataDir), "a refusal keeps etcd's files").toBe(this.#isEtcd);
      expect(outcome).toContain(refusal);
      return false;
    }
    await starting;
    this.#note(mode);
    const read = async (grpc: GrpcClient): Promise<string> => {
      const { kvs } = await grpc.call(
        kvService.range,
        RangeRequest.create({ key: KEY, serializable: true }),
      );
      return (grpc.token ? 'users' : '') + kvs.map(({ value }) => Buffer.from(value)).join();
    };
    const origin = this.#origin ?? mode;
    const data = {
      plain: '',
      embedded: '',
      root: 'users',
      join: 'other',
      follow: 'other',
      takeover: 'etcd',
    };
    expect(await ask(OWN, read, origin === 'root' ? 'root' : '')).toBe(data[origin]);
    return true;
  }

  /** This is the table at the top of `start.ts`. */
  #refusalOf(mode: Mode): string | undefined {
    const origin = this.#origin;
    if (origin === 'follow') return mode === 'follow' ? undefined : 'belongs to a follower';
    if (mode === 'follow' && (origin !== undefined || this.#wasEmbedded)) return 'not a follower';
    if (mode === 'embedded' && this.#isEtcd) return 'was written by etcd';
    return mode === 'embedded' && origin === 'join' ? 'belongs to a member' : undefined;
  }

  #note(mode: Mode): void {
    const done = this.#done;
    if (done.has('ensureFollowerStore') || done.has('loadMember')) this.#origin ??= mode;
    if (done.has('takeOverEtcd')) this.#isEtcd = false;
    this.#wasEmbedded ||= mode === 'embedded';
    expect(this.#identities.size, 'a directory keeps its identity').toBeLessThan(2);
    if (!done.has('startMember')) return;
    const leftovers = [recordFile(this.#dataDir).path, initialStateFolder(this.#dataDir)];
    expect(leftovers.filter(existsSync), 'a member that has run cannot begin again').toEqual([]);
  }
}

const random = seededRandom(runSeed);
const CASES = WRITING.flatMap(([step, kinds]) => {
  const takesAll = isLong && step !== 'ensureFollowerStore';
  return (takesAll ? ([...MODES, 'takeover'] as const) : kinds).map((kind) => {
    const first: Mode = kind === 'takeover' ? 'plain' : kind;
    const others = MODES.filter((mode) => mode !== first);
    return { kind, step, first, next: others[random(others.length)] ?? first };
  });
});

it.each(CASES)(
  '$kind crashes after $step, and the next start is $next',
  async ({ kind, step, first, next }) => {
    const history = await History.begin(kind, next);
    await history.crash(first, step);
    expect((await history.restart(next)) || (await history.restart(first))).toBe(true);
  },
);

it("leaves etcd's directory to a start that may take it over", async () => {
  const history = await History.begin('takeover', 'plain');
  expect(await history.restart('embedded')).toBe(false);
  expect(await history.restart('follow')).toBe(false);
  expect(await history.restart('join')).toBe(true);
});

it.each([
  ['--backup-dir', 's3://'],
  ['--backup-dir', 'gs://bucket'],
  ['--audit-log', join(passwordFile, 'audit.log')],
])('refuses %s=%s before a takeover', async (flag, value) => {
  const dataDir = newDirectory();
  cpSync(etcdDir, dataDir, { recursive: true });
  await expect(start('plain', dataDir, OWN, flag, value)).rejects.toThrow(`${flag}: `);
  expect(holdsEtcd(dataDir)).toBe(true);
  expect(logged.join()).not.toContain('failed after the takeover');
});

it('says so if a start fails after a takeover', async () => {
  const history = await History.begin('takeover', 'plain');
  await history.crash('plain', 'createDirectories');
  expect(logged.join()).toContain('failed after the takeover');
});

it('finds a member that starts before the record of its join is removed', async () => {
  const history = await History.begin('join', 'plain');
  swap('removeJoinRecord', 'startMember');
  await expect(history.crash('join', 'startMember')).rejects.toThrow('cannot begin again');
});

it('finds a takeover that precedes its refusal', async () => {
  const history = await History.begin('takeover', 'embedded');
  swap('refuseUnusableData', 'takeOverEtcd');
  await expect(history.restart('embedded')).rejects.toThrow("a refusal keeps etcd's files");
});
