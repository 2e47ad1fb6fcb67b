/**
 * Goal: the commands on a cluster's folder lose no write, need no downtime, and leave no secret on a member.
 * Method: one practice cluster goes through all of them, while an application writes with the files of its folder.
 */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setInterval } from 'node:timers/promises';
import { newKeyPair } from '@kv/age';
import { Client } from '@kv/client';
import {
  eventually,
  freePortRange,
  KVCTL,
  KVUTL,
  succeed,
  temporaryDirectory,
  withCompileCache,
} from '@kv/harness';
import { expect, test } from 'vitest';

const ALL = 'c/m1 c/m2 c/m3';

class Site {
  readonly #cwd: string;
  readonly #acknowledged: string[] = [];
  #revision = 0;

  constructor(cwd: string) {
    this.#cwd = cwd;
  }

  #run(program: string, line: string): Promise<string> {
    return succeed(program, line.split(' '), {
      cwd: this.#cwd,
      env: { ...withCompileCache(), KV_WARM_UP: 'off' },
    });
  }

  cluster(line: string): Promise<string> {
    return this.#run(KVUTL, `cluster ${line}`);
  }

  kvctl(line: string): Promise<string> {
    return this.#run(KVCTL, `--cluster-dir=c --command-timeout=60s --dial-timeout=60s ${line}`);
  }

  read(path: string): string {
    return readFileSync(join(this.#cwd, 'c', path), 'utf8');
  }

  path(name: string): string {
    return join(this.#cwd, name);
  }

  /** The application keeps the files that it has now. Each write opens new connections, so it fails if those files stop working. */
  async underWriter(work: () => Promise<unknown>): Promise<void> {
    const file = (name: string): string => this.read(`users/app/${name}`);
    const tls = { ca: file('ca.crt'), cert: file('client.crt'), key: file('client.key') };
    const endpoints = file('client.env').match(/https:[^,\s]+/g) ?? [];
    const done = new AbortController();
    const write = async (): Promise<void> => {
      for await (const { signal } of setInterval(400, done)) {
        const isLast = signal.aborted;
        await using client = await Client.open({
          endpoints,
          tls,
          timeoutMs: 60_000,
          exactlyOnce: true,
        });
        const key = `/app/${this.#acknowledged.length}`;
        const { revision } = await client.kv.put(key, 'v');
        expect(revision).toBeGreaterThan(this.#revision);
        this.#revision = revision;
        this.#acknowledged.push(key);
        if (isLast) return;
      }
    };
    await Promise.all([
      write(),
      work().finally(() => {
        done.abort();
      }),
    ]);
  }

  async expectWhole(voters: number): Promise<void> {
    expect((await this.kvctl('member list')).match(/\w+$/gm)).toEqual(Array(voters).fill('false'));
    const keys = await this.kvctl('get --prefix /app/ --keys-only');
    expect(keys.match(/\S+/g)).toEqual(this.#acknowledged.toSorted());
  }

  backedUp(): Promise<void> {
    return eventually(
      async () => {
        expect(await this.kvctl('backup status -w json')).toContain(
          `"backup":{"revision":${this.#revision},`,
        );
      },
      { intervalMs: 1000 },
    );
  }

  /** Searches the machines and the folders that are copied to them, apart from the preallocated WALs. */
  filesWithSecrets(): string[] {
    const secrets = ['ca/1/ca.key', 'ca/2/ca.key', 'users/root/client.key', 'backup.key'].map(
      (path) => this.read(path).split('\n')[1] ?? '',
    );
    return ['machines', 'm1', 'm2', 'm3']
      .flatMap((name) =>
        readdirSync(join(this.#cwd, 'c', name), { recursive: true, withFileTypes: true }),
      )
      .filter((entry) => entry.isFile() && !entry.parentPath.endsWith('wal'))
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => secrets.some((secret) => readFileSync(path).includes(secret)));
  }
}

async function changeCertificates(site: Site): Promise<void> {
  await site.underWriter(async () => {
    await site.cluster('renew c');
    await site.cluster(`install ${ALL}`);
  });
  const next = (): Promise<string> => site.cluster('replace-ca c --users-updated');
  for (const step of [1, 2, 3]) {
    await site.underWriter(async () => {
      expect(await next()).toContain(`Step ${step} of 3`);
      await site.cluster('install c/m1 c/m2');
      await expect(next()).rejects.toThrow('every member: m3 has older files');
      await site.cluster('install c/m3');
    });
  }
  expect(await next()).toContain('The CA is replaced');
}

/** Returns to a copy from before m2 was moved, as after the loss of the workstation. */
async function useOutdatedCopy(site: Site): Promise<void> {
  await expect(site.cluster('replace safe m2')).rejects.toThrow(
    'safe is outdated: the cluster has m2',
  );
  cpSync(site.path('safe'), site.path('c'), { recursive: true });
  expect(await site.cluster('sync c')).toContain('NO new certificate: app.');
  await site.cluster('issue c app');
  // The copy does not know that the old key of m2 was revoked.
  const refusal = await site.cluster(`install ${ALL}`).catch(String);
  await site.cluster(`revoke c ${/--serial \w+/.exec(refusal)?.[0] ?? ''}`);
  expect(await site.cluster(`install ${ALL}`)).not.toContain('set aside');
}

async function cancelRestore(site: Site): Promise<void> {
  await site.cluster(`stop ${ALL}`);
  await site.cluster(`restore c --backup=${site.path('b2')}`);
  expect(await site.cluster('restore c --yes')).toContain('It replaces an earlier one');
  await site.cluster(`start ${ALL}`);
  await site.underWriter(async () => {
    await expect(site.cluster('renew c')).rejects.toThrow(/old cluster is serving.*--cancel/s);
    await site.cluster('restore c --cancel');
    await site.cluster(`install ${ALL}`);
  });
  expect(site.filesWithSecrets()).toEqual([]);
  await site.expectWhole(3);
}

async function restore(site: Site, refusals: Readonly<Record<string, RegExp>>): Promise<string> {
  await site.backedUp();
  await site.cluster(`wipe ${ALL}`);
  // No command has seen the cluster of the first restore, so only its backup can tell that it has run.
  await expect(site.cluster('restore c --cancel')).rejects.toThrow('no restore to cancel');
  const before = site.read('cluster.json');
  for (const [flag, text] of Object.entries(refusals))
    await expect(site.cluster(`restore c ${flag}`)).rejects.toThrow(text);
  expect(site.read('cluster.json')).toBe(before);
  const report = await site.cluster('restore c --yes');
  expect(site.filesWithSecrets()).toHaveLength(3);
  await site.cluster(`install ${ALL}`);
  await site.underWriter(() =>
    eventually(() => {
      expect(site.filesWithSecrets()).toEqual([]);
    }),
  );
  await site.expectWhole(3);
  return /of the history (\w+)/.exec(report)?.[1] ?? '';
}

test(
  'replaces members, certificates and the CA, and restores twice',
  { timeout: 900_000 },
  async () => {
    // Removing the folder also ends a cluster that a failure has left.
    using directory = temporaryDirectory();
    const site = new Site(directory.path);
    const port = await freePortRange(29);
    await site.cluster(`run c --background --port=${port}`);
    cpSync(site.path('c'), site.path('safe'), {
      recursive: true,
      filter: (path) => !/(machines|backup)$/.test(path),
    });
    await expect(site.cluster('set c quota-backend-byte=1')).rejects.toThrow(
      'did you mean quota-backend-bytes?',
    );
    await site.cluster('issue c app --prefix /app/');
    await expect(site.kvctl('--cluster-dir=c/users/app put /other v')).rejects.toThrow(
      'permission denied',
    );
    await expect(
      site.kvctl('--cert=c/m1/member.crt --key=c/m1/member.key user list'),
    ).rejects.toThrow(/user name not found|permission denied/);
    await expect(site.cluster('restore c')).rejects.toThrow('still running: m1, m2, m3');

    await site.underWriter(async () => {
      await site.cluster('stop c/m2');
      await site.cluster(`replace c m2=127.0.0.1:${port + 23}`);
      await site.cluster('install c/m2 --set-aside-data');
      // The settings on this machine still list the old address of m2.
      await site.cluster('wipe c/m1');
      await eventually(async () => {
        expect(await site.cluster('start c/m1')).toContain('m1 is ready.');
      });
    });
    await site.expectWhole(3);
    await useOutdatedCopy(site);
    await changeCertificates(site);
    await cancelRestore(site);

    writeFileSync(join(directory.path, 'other.key'), (await newKeyPair()).identity);
    const first = await restore(site, {
      '--identity=other.key': /none of the given identities/,
      '--at=999999': /is not in the backup/,
    });
    await restore(site, {
      [`--history=${first}`]: /another cluster has run in its place/,
      '--at=3': new RegExp(`add --history ${first}`),
      [`--from=${site.path('c/backup')}/ --at=3`]: /is not in the history/,
    });
    expect(await site.cluster('restore c --finish')).toContain('The restore is finished');

    // A member that joins or is repaired now has the settings of the restore, but not its key.
    await site.underWriter(async () => {
      await site.cluster(`add c 007=127.0.0.1:${port + 26}`);
      await site.cluster('install c/007');
      await site.cluster('remove c m3');
      await site.cluster('install c/m1');
      await site.cluster('wipe c/m1');
      await site.cluster('start c/m1');
    });
    await site.expectWhole(3);
    await site.cluster('stop c');
  },
);
