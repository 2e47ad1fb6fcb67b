/**
 * Goal: the real programs keep a secret out of an encrypted backup and out of every file that outlives a command, and their files are those
 * of the `age` program. Method: one member writes a backup with a planted secret, and the tests then read, change and search its files.
 * Promise: secret
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { newKeyPair } from '@kv/age';
import {
  DaemonProcess,
  KVCTL,
  KVUTL,
  memberArgs,
  need,
  needs,
  run,
  succeed,
  temporaryDirectory,
  TestClient,
  type Output,
} from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';

vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });
const POLLING = { timeout: 120_000, interval: 100 };
const SECRET = 'planted-secret-7f3a';

const directory = temporaryDirectory();
const at = (...names: readonly string[]): string => join(directory.path, ...names);
/** The commands run in this folder and have it as TMPDIR, so everything that they leave behind is below it. */
const WORK = at('work');
const BACKUP = at('work', 'backup');
const SNAPSHOT = at('work', 'snapshot.db.age');
const options = { cwd: WORK, env: { PATH: process.env['PATH'], TMPDIR: WORK } };
const [ann, bob, stranger] = [await newKeyPair(), await newKeyPair(), await newKeyPair()];
const KEY = `--identity=${at('ann.txt')}`;

const runInWork = (program: string, args: readonly string[], input?: Buffer): Promise<Output> =>
  run(program, args, { ...options, input });
const kvutl = (...args: readonly string[]): Promise<Output> =>
  runInWork(KVUTL, ['snapshot', ...args]);
const kvctl = (...args: readonly string[]): Promise<Output> =>
  runInWork(KVCTL, [
    `--endpoints=${address}`,
    '--dial-timeout=60s',
    '--command-timeout=120s',
    ...args,
  ]);

/** The settings of `signal-at-call.mjs`. */
interface SignalAt {
  readonly call: string;
  readonly pattern: string;
  readonly signal: NodeJS.Signals;
  readonly toParent?: boolean;
  readonly withoutJanitor?: boolean;
}
/** At this point `verify` and `dump` have decrypted the snapshot into their first folder, and read it for the first time. */
const DECRYPTED = { call: 'openSync', pattern: 'kvutl-\\w+/decrypted$' };
/** At this point `restore` has built the whole member, and writes its last file. */
const STAGED = { call: 'writeFileSync', pattern: 'member\\.staging/.*/member/[^/]+$' };

/** Runs a command that gets a signal in the middle of its work, and checks that the signal has terminated it. */
async function interrupt(program: string, args: readonly string[], when: SignalAt): Promise<void> {
  const preload = `--import=${new URL('signal-at-call.mjs', import.meta.url).href}`;
  const env = { ...options.env, NODE_OPTIONS: preload, SIGNAL_AT: JSON.stringify(when) };
  const child = spawn(process.execPath, [program, ...args], {
    cwd: WORK,
    env,
    stdio: 'ignore',
  });
  expect(await once(child, 'exit')).toEqual([null, when.signal]);
}

const filesBelow = (folder: string): readonly string[] =>
  fs
    .globSync('**', { cwd: folder, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort();
const filesWithSecret = (): readonly string[] =>
  filesBelow(WORK).filter((path) => fs.readFileSync(path).includes(SECRET));
const leftovers = (): readonly string[] =>
  fs.readdirSync(WORK).filter((name) => ![BACKUP, SNAPSHOT].includes(join(WORK, name)));

const objectOf = (kind: string, name: string, more: object = {}): string =>
  JSON.stringify({ apiVersion: 'v1', kind, metadata: { name, uid: name }, ...more });

let daemon: DaemonProcess;
let client: TestClient;
let address = '';
let revision = 0n;

interface Status {
  readonly backup: { readonly revision: string } | null;
  readonly trial: object | null;
  readonly encryption: { readonly check: object | null };
}
const pageOf = async (path: string): Promise<string> =>
  (await fetch(`http://${address}${path}`)).text();
const statusOf = async (): Promise<Status> => JSON.parse(await pageOf('/backup')) as Status;

beforeAll(async () => {
  fs.mkdirSync(WORK);
  for (const [name, { identity }] of Object.entries({ ann, bob, stranger })) {
    fs.writeFileSync(at(`${name}.txt`), `${identity}\n`);
  }
  const flags = [
    ...[`--backup-dir=${BACKUP}`, '--backup-interval=1s'],
    ...[`--backup-recipient=${ann.recipient}`, `--backup-recipient=${bob.recipient}`],
  ];
  daemon = new DaemonProcess({ args: memberArgs(at('data'), ...flags) });
  address = await daemon.ready();
  client = new TestClient(address);
  await daemon.line('wrote a full image to the backup');
  const put = (key: string, value: string): Promise<bigint> => client.put(key, value, 120_000);
  await put('/registry/namespaces/kube-system', objectOf('Namespace', 'kube-system'));
  await put('/registry/namespaces/shop', objectOf('Namespace', 'shop'));
  await put('/registry/secrets/shop/token', objectOf('Secret', 'token', { type: SECRET }));
  // The dump of this value is larger than any pipe's buffer.
  revision = await put('/large', SECRET.repeat(60_000));
  await vi.waitFor(async () => {
    expect((await statusOf()).backup?.revision).toBe(String(revision));
  }, POLLING);
  const saved = await kvctl('snapshot', 'save', SNAPSHOT, `--recipient=${ann.recipient}`);
  expect(saved.code, saved.stderr).toBe(0);
});

afterAll(async () => {
  client.close();
  await daemon.end();
  directory.remove();
});

describe('while the member runs', () => {
  it('shows a restore verification only after kvutl has made one with a key', async () => {
    await vi.waitFor(async () => {
      expect((await statusOf()).encryption.check).not.toBe(null);
    }, POLLING);
    expect((await statusOf()).trial).toBe(null);
    const metrics = await pageOf('/metrics');
    expect(metrics).toContain('kv_backup_last_success_timestamp_seconds{work="trial"} 0\n');
    expect(metrics).toMatch(/^kv_backup_last_success_timestamp_seconds\{work="check"\} [1-9]/m);
    expect(metrics).toContain('kv_backup_plain_files 0\n');

    const verified = await kvutl('verify', BACKUP, `--identity=${at('bob.txt')}`);
    expect(verified).toMatchObject({ code: 0, stderr: '' });
    await vi.waitFor(async () => {
      expect((await statusOf()).trial).not.toBe(null);
    }, POLLING);
    const { stdout } = await kvctl('backup', 'status', '-w', 'json');
    expect(stdout).toMatch(
      /"trial":\{.*"encryption":\{"recipients":"\w{8}".*"plainFiles":0,"check":\{/,
    );
  });

  it('brings back a namespace with the key, and writes nothing without it', async () => {
    const key = '/registry/secrets/shop/token';
    expect((await kvctl('del', key)).code).toBe(0);
    const undo = ['undo', '--namespace=shop', `--backup=${BACKUP}`, `--to=${revision}`, '--yes'];
    expect((await kvctl(...undo)).stderr).toMatch(
      /is encrypted.*Nothing was written\nHint: add --identity/,
    );
    expect(await client.get(key)).toBeUndefined();
    const done = await kvctl(...undo, KEY);
    expect(done.stdout, done.stderr).toContain('Done: 1 object.');
    expect(await client.get(key)).toContain(SECRET);
  });

  it('leaves no part of a snapshot, and no copy of the backup, when a signal ends kvctl', async () => {
    const flags = [`--endpoints=${address}`, '--dial-timeout=60s', '--command-timeout=120s'];
    const opened = { call: 'openSync', pattern: '\\.part$', signal: 'SIGINT' } as const;
    await interrupt(KVCTL, [...flags, 'snapshot', 'save', 'plain.db'], opened);
    expect(leftovers()).toEqual([]);
    const undo = ['undo', '--namespace=shop', `--backup=${SNAPSHOT}`, KEY, '--dry-run'];
    await interrupt(KVCTL, [...flags, ...undo], {
      ...DECRYPTED,
      signal: 'SIGTERM',
      toParent: true,
    });
    expect(leftovers()).toEqual([]);
  });

  it('refuses a plain snapshot whose name says that it is encrypted', async () => {
    const refused = await kvctl('snapshot', 'save', at('plain.age'));
    expect(refused.stderr).toContain('plain.age has the name of an encrypted file');
    expect(fs.existsSync(at('plain.age'))).toBe(false);
    await kvctl('snapshot', 'save', at('plain.db'));
    expect((await kvutl('verify', at('plain.db'), KEY)).stderr).toContain('is not encrypted');
  });

  it('encrypts for every line of --recipient, and takes an identity from a pipe', async () => {
    const file = at('both.age');
    const keys = `# Ann, and "Bob"\r\n${ann.recipient}\r\n\r\n${bob.recipient}\r`;
    expect(await kvctl('snapshot', 'save', file, `--recipient=${keys}`)).toMatchObject({ code: 0 });
    const key = Buffer.from(`\ufeff${bob.identity}\r\n`);
    const verify = ['snapshot', 'verify', file, '--identity=/dev/stdin'];
    expect(await runInWork(KVUTL, verify, key)).toMatchObject({ code: 0 });
    // Without --to, kvctl runs kvutl twice.
    const undo = ['undo', '--namespace=shop', `--backup=${file}`, '--identity=-', '--dry-run'];
    const { code, stderr } = await runInWork(
      KVCTL,
      [`--endpoints=${address}`, '--command-timeout=120s', ...undo],
      key,
    );
    expect(code, stderr).toBe(0);
    expect(stderr).not.toContain('could not be searched');
  });

  it('saves no snapshot if --recipient is empty', async () => {
    const { code, stderr } = await kvctl('snapshot', 'save', 'plain.db', '--recipient=');
    expect([code, stderr]).toEqual([128, 'Error: --recipient: no recipient was given\n']);
    expect(leftovers()).toEqual([]);
  });
});

describe('after the member has stopped', () => {
  beforeAll(async () => {
    daemon.kill('SIGTERM');
    await daemon.exit;
  });

  it('has the secret in no file, and lists the backup without a key', async () => {
    expect(filesWithSecret()).toEqual([]);
    expect(daemon.stderr).not.toContain(SECRET);
    const { stdout } = await kvutl('list', BACKUP);
    expect(stdout).toMatch(
      /restorable: .*\n +encrypted: .* for the recipients with the id \w{8}\n$/,
    );
  });

  it.each([BACKUP, SNAPSHOT].map((source) => [source.slice(WORK.length + 1), source]))(
    'restores and dumps %s with the key, and writes nothing with a wrong key or none',
    async (_, source) => {
      const restore = ['restore', source, '--data-dir=restored'];
      for (const command of [restore, ['verify', source], ['dump', source]]) {
        const [none, wrong] = [
          await kvutl(...command),
          await kvutl(...command, `--identity=${at('stranger.txt')}`),
        ];
        expect(none.stderr).toMatch(
          /Error: .* is encrypted, and no identity was given\nHint: add --identity/,
        );
        expect(wrong.stderr).toMatch(/Error: .* encrypted for none of the given identities/);
        expect([none.code, none.stdout, wrong.code, wrong.stdout, leftovers()]).toEqual([
          1,
          '',
          1,
          '',
          [],
        ]);
      }
      expect((await kvutl('dump', source, KEY)).stdout).toContain(SECRET);
      const restored = await kvutl(
        'restore',
        source,
        `--data-dir=${at(`restored-${source.length}`)}`,
        KEY,
      );
      expect(restored.stderr).toContain('restored snapshot');
      expect(leftovers()).toEqual([]);
    },
  );

  it('refuses a changed snapshot and a changed backup, and writes nothing', async () => {
    fs.cpSync(WORK, at('changed'), { recursive: true });
    for (const path of filesBelow(at('changed')).filter((each) => each.endsWith('.db.age'))) {
      const bytes = fs.readFileSync(path);
      fs.writeFileSync(path, bytes.fill(bytes.readUInt8(bytes.length - 1) ^ 1, bytes.length - 1));
    }
    for (const name of ['backup', 'snapshot.db.age']) {
      const { code, stderr } = await kvutl(
        'restore',
        at('changed', name),
        '--data-dir=restored',
        KEY,
      );
      expect(stderr).toMatch(/Error: .*\.db\.age .*it was changed or truncated/);
      expect([code, leftovers()]).toEqual([1, []]);
    }
  });

  it('names a file that lacks only its digest file, before a loss is accepted', async () => {
    fs.cpSync(BACKUP, at('bare'), { recursive: true });
    for (const path of filesBelow(at('bare')))
      if (/\.db\.age\..*digest$/.test(path)) fs.rmSync(path);
    const { stderr } = await kvutl('restore', at('bare'), '--data-dir=restored', KEY);
    expect(stderr).toMatch(/Hint: the data may not be lost: \S+\.db\.age .*has no digest file/);
    expect((await kvutl('verify', at('bare'), KEY)).stderr).toContain('the data may not be lost');
  });

  // A dump whose output is not read cannot end, and it has decrypted everything by the time that it prints.
  it.each([
    ['SIGKILL', BACKUP],
    ['SIGKILL', SNAPSHOT],
    ['SIGTERM', BACKUP],
  ] as const)('leaves no decrypted file when %s ends a command (%#)', async (signal, source) => {
    const child = spawn(process.execPath, [KVUTL, 'snapshot', 'dump', source, KEY], options);
    const exit = once(child, 'exit');
    try {
      await once(child.stdout, 'readable');
      expect(filesWithSecret()).not.toEqual([]);
    } finally {
      child.kill(signal);
      child.stdout.destroy();
      await exit;
    }
    await vi.waitFor(() => {
      expect(leftovers()).toEqual([]);
    }, POLLING);
    expect(filesWithSecret()).toEqual([]);
  });

  it.each(['SIGINT', 'SIGTERM', 'SIGHUP'] as const)(
    'removes its own files at %s',
    async (signal) => {
      const restore = ['snapshot', 'restore', BACKUP, KEY, '--data-dir=restored'];
      await interrupt(KVUTL, restore, { ...STAGED, signal, withoutJanitor: true });
      const verify = ['snapshot', 'verify', SNAPSHOT, KEY];
      await interrupt(KVUTL, verify, { ...DECRYPTED, signal, withoutJanitor: true });
      expect(leftovers()).toEqual([]);
    },
  );

  it('leaves no decrypted member when a restore is killed', async () => {
    const restore = ['snapshot', 'restore', BACKUP, KEY, `--data-dir=${at('killed')}`];
    await interrupt(KVUTL, restore, { ...STAGED, signal: 'SIGKILL' });
    await vi.waitFor(() => {
      expect(fs.readdirSync(at('killed', 'member.staging'))).toEqual(['lock']);
    }, POLLING);
  });

  it.each([
    ['verify', DECRYPTED, []],
    ['restore', STAGED, ['--data-dir=restored']],
  ])(
    'removes at the next %s what was left when the helper was killed too',
    async (command, when, flags) => {
      const args = [command, SNAPSHOT, KEY, ...flags];
      await interrupt(KVUTL, ['snapshot', ...args], {
        ...when,
        signal: 'SIGKILL',
        withoutJanitor: true,
      });
      expect(filesWithSecret()).not.toEqual([]);
      const { code, stderr } = await kvutl(...args);
      expect(code, stderr).toBe(0);
      // Only the restored member remains.
      fs.rmSync(join(WORK, 'restored', 'member'), { recursive: true, force: true });
      expect(filesBelow(WORK).filter((path) => !path.startsWith(BACKUP))).toEqual([SNAPSHOT]);
      fs.rmSync(join(WORK, 'restored'), { recursive: true, force: true });
    },
  );

  it(
    'the age program decrypts every file with contents, into a plain backup',
    needs(need.programs('age')),
    async () => {
      fs.cpSync(WORK, at('plain'), { recursive: true });
      // A member that is stopped in the middle of a write may leave its encrypted `.tmp` file.
      const isWhole = (path: string): boolean =>
        fs.statSync(path).size !== 32 && !path.endsWith('.tmp');
      const files = filesBelow(at('plain')).filter(isWhole);
      expect(files.length).toBeGreaterThanOrEqual(3);
      for (const path of files) {
        const { status, stderr } = spawnSync('age', [
          '-d',
          '-i',
          at('ann.txt'),
          '-o',
          path.replace(/\.age$/, ''),
          path,
        ]);
        expect(status, `${path}: ${String(stderr)}`).toBe(0);
      }
      for (const path of filesBelow(at('plain'))) if (/\.(age|digest)$/.test(path)) fs.rmSync(path);
      expect((await kvutl('dump', at('plain', 'backup'))).stdout).toContain(SECRET);
      expect((await kvutl('verify', at('plain', 'snapshot.db'))).stdout).toContain('is intact');
    },
  );

  it(
    'the age program encrypts a snapshot that kvutl decrypts, with a key of age-keygen',
    needs(need.programs('age')),
    async () => {
      const script = `age-keygen -o new.txt && age -d -i ann.txt "$0" | gzip | age -r "$(age-keygen -y new.txt)" -o theirs`;
      expect(spawnSync('sh', ['-c', script, SNAPSHOT], { cwd: directory.path }).status).toBe(0);
      const { stdout, stderr } = await kvutl('verify', at('theirs'), `--identity=${at('new.txt')}`);
      expect(stdout, stderr).toContain(`is intact: revision ${revision}, 4 keys`);
    },
  );
});

it.each([
  ['a secret key', ann.identity, '--backup-recipient was given a secret key'],
  [
    'a truncated key',
    ann.recipient.slice(0, -1),
    '--backup-recipient: the recipient is not a public key',
  ],
  ['an SSH key', 'ssh-ed25519 AAAA', '--backup-recipient: the recipient is an SSH key, but only'],
])('a member refuses %s as its recipient', async (name, recipient, message) => {
  const args = memberArgs(at(name), `--backup-dir=${at('unused')}`);
  const refused = new DaemonProcess({ args, env: { ETCD_BACKUP_RECIPIENT: recipient } });
  expect((await refused.exit).code).not.toBe(0);
  expect(refused.stderr).toContain(message);
  expect(refused.stderr + refused.stdout).not.toContain(ann.identity);
  expect([at('unused'), at(name)].filter((path) => fs.existsSync(path))).toEqual([]);
});

it('times each kind of backup and restore in the short form of the benchmark', async () => {
  const program = fileURLToPath(new URL('encryption-speed/main.ts', import.meta.url));
  const stdout = await succeed(program, ['--mib=1', '--rounds=1']);
  expect(stdout.match(/^\| [a-z ]+ \| [\d.]+ s \| [\d.]+ s \| [\d.]+ \|$/gm)).toHaveLength(4);
});
