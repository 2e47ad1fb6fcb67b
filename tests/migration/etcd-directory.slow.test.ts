/**
 * Goal: a migration from etcd loses nothing, and can be reversed. Method: real etcd writes a store with every kind of
 * content. Our daemon takes it over, `kvutl export` returns it to etcd, and a snapshot brings it back to our daemon.
 * The member's responses must be the same at each step.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Client } from '@kv/client';
import { afterEach, expect, it } from 'vitest';
import { askMember } from '../support/ask-member.js';
import { reference } from '../old/cluster-process.js';
import { storageEngine, temporaryDirectory } from '../old/daemon-process.js';
import { answersOf, fillStore } from '../support/store-contents.js';

const kvutl = fileURLToPath(new URL('../../apps/etcdutl/dist/main.js', import.meta.url));
const run = (...args: readonly string[]): string =>
  execFileSync(process.execPath, [kvutl, ...args], { encoding: 'utf8', stdio: 'pipe' });

const directory = temporaryDirectory();
afterEach(() => {
  directory.remove();
});

const ask = <T>(
  name: string,
  program: string | undefined,
  question: (client: Client) => Promise<T>,
): Promise<T> => askMember({ dataDir: join(directory.path, name), program }, question);

it.skipIf(reference === undefined)(
  'keeps keys, history, leases and members on the way from etcd, back, and through a snapshot',
  async () => {
    const written = await ask('etcd', reference, async (client) => {
      const from = await fillStore(client);
      const { revision } = await client.kv.put('last', 'one');
      return { from, to: revision, answers: await answersOf(client, from, revision) };
    });
    const { from, to, answers } = written;
    const answer = (client: Client): Promise<unknown> => answersOf(client, from, to);
    expect(await ask('etcd', undefined, answer)).toEqual(answers);
    expect(readdirSync(join(directory.path, 'etcd'))).toEqual(['member', 'member.etcd']);

    run(
      'export',
      '--data-dir',
      join(directory.path, 'etcd'),
      '--output',
      join(directory.path, 'back'),
    );
    const backup = join(directory.path, 'backup.db');
    await ask('back', reference, async (client) => {
      expect(await answer(client)).toEqual(answers);
      await client.maintenance.saveSnapshot(backup);
    });

    run('snapshot', 'verify', backup);
    const restored = [
      '--name=m',
      '--initial-cluster=m=http://127.0.0.1:2',
      '--initial-advertise-peer-urls=http://127.0.0.1:2',
      `--storage-engine=${storageEngine ?? 'sqlite'}`,
    ];
    run('snapshot', 'restore', backup, '--data-dir', join(directory.path, 'restored'), ...restored);
    expect(existsSync(join(directory.path, 'restored/member/wal'))).toBe(true);
    expect(await ask('restored', undefined, answer)).toEqual(answers);
  },
);
