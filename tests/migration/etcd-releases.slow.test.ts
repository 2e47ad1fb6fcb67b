/**
 * Goal: our daemon starts on the data directory of an older etcd release, with the same flags, and gives the same
 * responses. Method: open recorded directories, and compare with the responses that the real programs gave.
 * `UPDATE_TESTDATA=1` records them anew, using the folders `v3.5.21` and `v3.6.17` in `$REF`.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { prefix, type Client } from '@kv/client';
import { DaemonProcess, etcdPath, memberArgs, need, needs, temporaryDirectory } from '@kv/harness';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { askMember } from '../support/ask-member.js';
import { answersOf, fillStore } from '../support/store-contents.js';

const TEST_MS = 300_000;
/**
 * The size limit for the archive of a recorded data directory. It is high because etcd preallocates a 64 MB WAL file,
 * which is nearly all zeros.
 */
const ARCHIVE_BYTES_MAX = 256 * 1024 * 1024;
const root = { user: 'root', password: 'r' };
const app = { user: 'app', password: 'a' };

let directory: ReturnType<typeof temporaryDirectory>;
beforeEach(() => {
  directory = temporaryDirectory();
});
afterEach(() => {
  directory.remove();
});
const dataDir = (): string => join(directory.path, 'data');
const answersFile = (): string => join(directory.path, 'answers.json');

interface Recorded {
  readonly from: number;
  readonly to: number;
  readonly answers: unknown;
}

describe.each([
  ['3.5.21', 'leveldb'],
  ['3.6.17', 'rocksdb'],
])('a member of etcd %s', (release, engine) => {
  const archive = fileURLToPath(new URL(`./testdata/etcd-${release}.tar.br`, import.meta.url));

  it('is recorded', { ...needs(need.variable('UPDATE_TESTDATA')), timeout: TEST_MS }, async () => {
    const program = etcdPath('etcd', release);
    const written = await askMember({ dataDir: dataDir(), program }, async (client) => {
      const from = await fillStore(client);
      const { revision } = await client.kv.put('/last', 'one');
      await addUsers(client);
      return { from, to: revision };
    });
    const answers = await askMember({ dataDir: dataDir(), program, auth: root }, (client) =>
      allAnswersOf(client, written),
    );
    writeFileSync(answersFile(), JSON.stringify({ ...written, answers }, jsonValue));
    const args = ['--owner=0', '--group=0', '-C', directory.path, '-c', 'data', 'answers.json'];
    const contents = execFileSync('tar', args, { maxBuffer: ARCHIVE_BYTES_MAX });
    writeFileSync(archive, brotliCompressSync(contents));
  });

  const unpack = (): void => {
    const input = brotliDecompressSync(readFileSync(archive));
    execFileSync('tar', ['-C', directory.path, '-x'], { input });
  };
  const expectAnswers = async (...args: readonly string[]): Promise<void> => {
    const recorded = JSON.parse(readFileSync(answersFile(), 'utf8')) as Recorded;
    await askMember({ dataDir: dataDir(), auth: root, args }, async (client) => {
      const answers = await allAnswersOf(client, recorded);
      expect(JSON.parse(JSON.stringify(answers, jsonValue))).toEqual(recorded.answers);
    });
  };

  it(
    'goes on here with its data, history, leases, users and members',
    { timeout: TEST_MS },
    async () => {
      unpack();
      await expectAnswers();
      expect(readdirSync(dataDir())).toEqual(['member', 'member.etcd']);
      await askMember({ dataDir: dataDir(), auth: app }, async (client) => {
        await client.kv.put('/app/1', 'here');
        await expect(client.kv.put('/many/1', 'here')).rejects.toThrow('permission denied');
      });
    },
  );

  it(
    `goes on here on ${engine}, though the first start is killed`,
    { timeout: TEST_MS },
    async () => {
      unpack();
      const flag = `--storage-engine=${engine}`;
      const first = new DaemonProcess({ args: memberArgs(dataDir(), flag) });
      await first.line('comparing the imported store');
      await first.end();
      expect(readdirSync(dataDir())).toContain('member.staging');
      await expectAnswers(flag);
      expect(readFileSync(join(dataDir(), 'member/snap/db/engine'), 'utf8')).toBe(`${engine}\n`);
      expect(readdirSync(dataDir())).toEqual(['member', 'member.etcd']);
    },
  );
});

async function addUsers({ auth }: Client): Promise<void> {
  await auth.roles.add('app');
  await auth.roles.grantPermission('app', { keys: prefix('/app/'), access: 'readwrite' });
  for (const { user, password } of [root, app]) await auth.users.add(user, password);
  await auth.users.grantRole('app', 'app');
  await auth.roles.add('root');
  await auth.users.grantRole('root', 'root');
  await auth.enable();
}

async function allAnswersOf(
  client: Client,
  { from, to }: Omit<Recorded, 'answers'>,
): Promise<unknown> {
  const { users, roles } = client.auth;
  return {
    contents: await answersOf(client, from, to),
    status: await client.auth.status(),
    users: await Promise.all(
      (await users.list()).map(async (name) => [name, await users.get(name)]),
    ),
    // Leave out the permissions of `root`, because etcd 3.5 does not report them.
    roles: await roles.list(),
    permissions: await roles.get('app'),
  };
}

/** A JSON replacer that writes an object's own fields and ignores its `toJSON` method. */
function jsonValue(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString(16);
  const plain = this[key];
  return plain instanceof Object && !(plain instanceof Uint8Array) && plain !== value
    ? Object.fromEntries(Object.entries(plain))
    : value;
}
