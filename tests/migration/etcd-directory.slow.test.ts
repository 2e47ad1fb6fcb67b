/**
 * Goal: a migration from etcd loses nothing, and can be reversed. Method: real etcd writes a store with every kind of
 * content. Our daemon takes it over, `kvutl export` returns it to etcd, and a snapshot brings it back to our daemon.
 * The member's responses must be the same at each step.
 */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@kv/client';
import {
  etcdPath,
  identityArgs,
  initialClusterArgs,
  KVUTL,
  need,
  needs,
  storageEngine,
  succeed,
  temporaryDirectory,
} from '@kv/harness';
import { afterEach, expect, it } from 'vitest';
import { askMember } from '../support/ask-member.js';
import { answersOf, fillStore } from '../support/store-contents.js';

const kvutl = (...args: readonly string[]): Promise<string> => succeed(KVUTL, args);

const directory = temporaryDirectory();
afterEach(() => {
  directory.remove();
});

const ask = <T>(
  name: string,
  program: string | undefined,
  question: (client: Client) => Promise<T>,
): Promise<T> => askMember({ dataDir: join(directory.path, name), program }, question);

it(
  'keeps keys, history, leases and members on the way from etcd, back, and through a snapshot',
  needs(need.etcd()),
  async () => {
    const written = await ask('etcd', etcdPath(), async (client) => {
      const from = await fillStore(client);
      const { revision } = await client.kv.put('last', 'one');
      return { from, to: revision, answers: await answersOf(client, from, revision) };
    });
    const { from, to, answers } = written;
    const answer = (client: Client): Promise<unknown> => answersOf(client, from, to);
    expect(await ask('etcd', undefined, answer)).toEqual(answers);
    expect(readdirSync(join(directory.path, 'etcd'))).toEqual(['member', 'member.etcd']);

    await kvutl(
      'export',
      '--data-dir',
      join(directory.path, 'etcd'),
      '--output',
      join(directory.path, 'back'),
    );
    const backup = join(directory.path, 'backup.db');
    await ask('back', etcdPath(), async (client) => {
      expect(await answer(client)).toEqual(answers);
      await client.maintenance.saveSnapshot(backup);
    });

    await kvutl('snapshot', 'verify', backup);
    const member = {
      name: 'm',
      dataDir: join(directory.path, 'restored'),
      peerUrl: 'http://127.0.0.1:2',
    };
    const restored = [
      ...identityArgs(member),
      ...initialClusterArgs([member]),
      `--storage-engine=${storageEngine ?? 'sqlite'}`,
    ];
    await kvutl('snapshot', 'restore', backup, '--bump-revision=0', ...restored);
    expect(existsSync(join(directory.path, 'restored/member/wal'))).toBe(true);
    expect(await ask('restored', undefined, answer)).toEqual(answers);
  },
);
