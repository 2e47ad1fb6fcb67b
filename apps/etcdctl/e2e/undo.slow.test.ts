/** What `undo` and `import` touch and leave alone, and `log`, against our server and against etcd 3.7 and 3.5. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { DAEMON, etcdPath, need, needs } from '@kv/harness';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { etcdctl, kvctl } from '../conformance/programs.js';
import { SERVERS } from '../conformance/server.js';
import { fileWith, linesOf, newPath, useServer } from './history-bench.js';

const oldEtcd = { binary: etcdPath('etcd', '3.5.17'), skipReason: need.etcd('3.5.17') };

const jsonLines = (text: string): Record<string, unknown>[] =>
  text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Record<string, unknown>);

for (const { binary, skipReason } of [...SERVERS, oldEtcd]) {
  describe(`on ${binary}`, needs(skipReason), () => {
    const { argsOf, run, ok, fails, ask, meanwhile, revision, fill, keys } = useServer(binary, []);
    const all = async (...commands: readonly string[]): Promise<string> => {
      for (const words of commands) await ok(words);
      return revision();
    };
    const values = async (prefix: string): Promise<string> =>
      (await ok(`get ${prefix} --prefix`)).trimEnd().replaceAll('\n', ' ');
    const revisionsOf = async (prefix: string): Promise<number> =>
      new Set((await ok(`get ${prefix} --prefix -w json`)).match(/"mod_revision":\d+/g)).size;
    const start = (words: string) =>
      spawn(kvctl.command, [...kvctl.prefix, ...argsOf(words)], {
        stdio: ['ignore', 'pipe', 'pipe'],
      });

    test('each object of Kubernetes gets a revision of its own, and a plain undo points to --namespace', async () => {
      expect(await fill('/registry/pods/shop/', 5)).toContain(
        'Kubernetes needs a revision for each',
      );
      expect(await revisionsOf('/registry/')).toBe(5);
      const deletion = await all('del /registry/ --prefix');
      const { stderr, exit } = await run(`undo ${deletion} --yes --plan-file ${newPath()}`);
      expect([exit, await revisionsOf('/registry/')]).toEqual([0, 5]);
      expect(stderr).toMatch(/^Warning: .*Kubernetes.*undo --namespace/);
      await ok(`import ${fileWith(linesOf('/registry/x', 2))} -y --kubernetes-prefix none`);
      expect(await revisionsOf('/registry/x')).toBe(1);
    });

    test('after an uninstall, the advice restores the release, and the plan names what stays missing', async () => {
      const at = (path: string): string => (path.startsWith('/') ? path : `/kubernetes.io/${path}`);
      const put = (path: string, kind: string, more: object = {}): string =>
        `put ${at(path)} ${JSON.stringify({ apiVersion: 'v1', kind, metadata: { uid: path, ...more } })}`;
      const del = (path: string): string => `del ${at(path)}`;
      const record = 'secrets/shop/sh.helm.release.v1.app.v1';
      const annotations = { 'meta.helm.sh/release-namespace': 'shop' };
      const good = await all(
        put('namespaces/kube-system', 'Namespace'),
        put('namespaces/shop', 'Namespace'),
        put('clusterroles/chart', 'ClusterRole', { annotations }),
        put('clusterroles/kept', 'ClusterRole', { annotations }),
        put('clusterroles/owned', 'ClusterRole', { ownerReferences: [{ uid: 'namespaces/shop' }] }),
        put('clusterroles/indirect', 'ClusterRole', {
          ownerReferences: [{ uid: 'clusterroles/owned' }],
        }),
        put('clusterroles/unrelated', 'ClusterRole'),
        put('/openshift.io/routes/shop/front', 'Route'),
        put('/openshift.io/routes/shop2/unrelated', 'Route'),
        put('configmaps/shop/settings', 'ConfigMap'),
        put(record, 'Secret', { labels: { status: 'deployed' } }),
      );
      const terminating = await all(
        put(record, 'Secret', { labels: { status: 'uninstalling' } }),
        ...['configmaps/shop/settings', 'clusterroles/chart', record].map(del),
        put('namespaces/shop', 'Namespace', { deletionTimestamp: '2030-01-31T12:00:00Z' }),
      );
      const snapshot = newPath();
      await all(
        'del /openshift.io/ --prefix',
        del('namespaces/shop'),
        ...['owned', 'indirect', 'unrelated'].map((name) => del(`clusterroles/${name}`)),
        `snapshot save ${snapshot}`,
      );
      // The server makes no difference to the reading of a snapshot, which takes several processes.
      for (const source of binary === DAEMON ? ['', ` --backup ${snapshot}`] : ['']) {
        const undo = `undo --namespace shop --kubernetes-prefix /kubernetes.io --dry-run${source}`;
        expect((await run(`${undo} --to ${terminating}`)).stderr).toContain(`Give --to ${good},`);
        const plan = await ok(`${undo} --to ${good}`);
        expect(plan).toContain('+ ConfigMap settings\n+ Secret sh.helm.release.v1.app.v1\n');
        expect(plan).toContain('Not restored: Route front: it was stored below /openshift.io/');
        expect(plan).toContain(
          'Not restored: ClusterRole chart, ClusterRole owned, ClusterRole indirect: each',
        );
      }
    }, 120_000);

    test('an interrupted plan keeps its prefix of Kubernetes, and running the command again finishes it', async () => {
      const plan = newPath();
      const words = `import ${fileWith(linesOf('/k8s/', 6))} --kubernetes-prefix k8s --plan-file ${plan}`;
      const interrupted = async (command: string): Promise<string> => {
        const hangUp: Parameters<typeof ask>[2] = (signals, listener) => {
          if (signals.includes('SIGHUP')) listener();
        };
        return (await ask(command, () => 'y\n', hangUp)).stderr;
      };
      expect(await interrupted(words)).toContain('interrupted. Stopped after 1 of 6 keys');
      expect(await interrupted(`import --resume ${plan}`)).toContain('Stopped after 1 of 5 keys');
      expect(await ok(`${words} --yes`)).toContain('Done: 4 keys');
      expect(await revisionsOf('/k8s/')).toBe(6);
      expect(await ok(`import --resume ${plan} --yes`)).toContain('already been written');
    });

    test('keys of living leases are neither deleted, revived nor handed back, unless the user asks', async () => {
      const grant = async (): Promise<string> => (await ok('lease grant 3600')).split(' ')[1] ?? '';
      const [a, b] = [await grant(), await grant()];
      const good = await all(
        'put l/config good',
        `put l/leader a --lease ${a}`,
        `put l/released a --lease ${a}`,
      );
      const exported = fileWith(await ok('export l/'));
      await all(
        'put l/config bad',
        `put l/leader b --lease ${b}`,
        'del l/released',
        `put l/held b --lease ${b}`,
      );
      const words = `undo --prefix l/ --to ${good} --yes`;
      expect(await ok(words)).toContain('leaves alone 3 keys with a living lease');
      expect(await ok(`import ${exported} --yes`)).toContain('leaves alone 2 keys');
      expect(await values('l/')).toBe('l/config good l/held b l/leader b');
      await ok(`${words} --live-leases write`);
      expect(await values('l/')).toBe('l/config good l/leader a l/released a');
    });

    test('one key, several prefixes and --exclude select what is rolled back', async () => {
      const names = ['s/a', 's/ab', 's/b,c/1', 's/d/1', 's/d/keep', 's/e'];
      const good = await all(...names.map((name) => `put ${name} old`));
      await all(...names.map((name) => `put ${name} new`));
      const scope =
        '--exact-key s/a --prefix s/b,c/ --prefix s/d/ --prefix s/d/1 --exact-key s/d/1 --exclude s/d/k';
      expect(await ok(`undo ${scope} --to ${good} --yes`)).toContain('Done: 3 keys');
      expect(await values('s/')).toBe(
        's/a old s/ab new s/b,c/1 old s/d/1 old s/d/keep new s/e new',
      );
      await fails(`undo --prefix s/ --prefix= --to ${good} --yes`, 'an empty --prefix');
      await fails(`undo --prefix s/ --exclude= --to ${good} --yes`, '--exclude cannot be empty');
    });

    test('a revision that did not change the prefix is an error, and one that is reverted already is not', async () => {
      const mistake = await all('put n/a 1');
      await fails(
        `undo ${mistake} --prefix /typo/ --yes`,
        'changed no key that has the prefix "/typo/"',
      );
      await ok(`undo ${mistake} --prefix n/ --yes`);
      expect(await ok(`undo ${mistake} --prefix n/ --yes`)).toBe('Nothing to change.\n');
    });

    test('--skip-changed writes the other keys in one revision, although one key keeps changing', async () => {
      const good = await all('put h/a old', 'put h/b old', 'put h/beat 1');
      await all('put h/a new', 'put h/b new', 'put h/beat 2');
      const words = `undo --prefix h/ --to ${good} --skip-changed`;
      const { stdout, exit } = await ask(words, () => (meanwhile('put h/beat 3'), 'y\n'));
      expect(stdout).toMatch(/Not written: "h\/beat".*\nDone: 2 keys/);
      expect([exit, await values('h/'), await revisionsOf('h/')]).toEqual([
        0,
        'h/a old h/b old h/beat 3',
        2,
      ]);
      const deletion = await all('del h/ --prefix');
      await ok('put h/beat 4');
      await ok(`undo ${deletion} --skip-changed --yes`);
      expect(await values('h/')).toBe('h/a old h/b old h/beat 4');
    });

    test('-w json prints the plan and the result, and nothing else', async () => {
      const mistake = await all('put j/a 1');
      expect(jsonLines(await ok(`undo ${mistake} --yes -w json`))).toEqual([
        { key: 'j/a', before: { value: '1' }, write: true, notes: [] },
        { result: 'done', written: 1, not_written: 0, unknown: 0 },
      ]);
      const creation = await all('put j/s {"kind":"Secret","apiVersion":"v1","data":{"a":"Yg=="}}');
      const [step] = jsonLines(await ok(`undo ${creation} --dry-run -w json`));
      expect(step?.['before']).toEqual({ hidden: true });
    });

    test('a plan points out a trailing space, and a difference that it cuts off', async () => {
      await ok(`put t/a 1${'v'.repeat(99)}1`);
      const file = fileWith(
        `{"key":"t/a","value":"2${'v'.repeat(99)}2"}\n{"key":"t/a ","value":""}`,
      );
      expect(await ok(`import ${file} --dry-run`)).toMatch(
        /^~ "t\/a" .*differ further on\]\n\+ "t\/a " "" \[the key begins or ends with white space\]\n/,
      );
    });

    test('import reads what etcdctl get -w json prints', async () => {
      const id = (await ok('lease grant 3600')).split(' ')[1] ?? '';
      await all('put g/a é', `put g/b 2 --lease ${id}`);
      const [before, get] = [await keys('g/'), 'get g/ --prefix -w json'];
      const output =
        binary === etcdPath() ? execFileSync(etcdctl.command, argsOf(get)) : await ok(get);
      await ok('del g/ --prefix');
      await ok(`import ${fileWith(output)} --yes --live-leases write`);
      expect(await keys('g/')).toBe(before);
    });

    test('log lists the revisions of a prefix with their first keys, and follows', async () => {
      await fill('o/', 5);
      const first = BigInt(await revision());
      await all('put elsewhere 1', 'put o/1 x', 'del o/ --prefix', 'put elsewhere 2');
      const lines = [
        `revision ${first}: 5 keys (5 created): + "o/0", + "o/1", + "o/2", and 2 more\n`,
        `revision ${first + 2n}: 1 key: ~ "o/1"\n`,
        `revision ${first + 3n}: 5 keys (5 deleted): - "o/0", - "o/1", - "o/2", and 2 more\n`,
      ];
      expect(await ok('log o/')).toBe(lines.join(''));
      expect(await ok('log o/ --limit 2')).toBe(lines.slice(1).join(''));
      expect(await ok(`log o/ --from ${first + 1n} --to ${first + 2n}`)).toBe(lines[1]);
      expect(jsonLines(await ok('log o/ --limit 1 --keys 1 -w json'))).toEqual([
        {
          revision: String(first + 3n),
          count: 5,
          created: 0,
          changed: 0,
          deleted: 5,
          keys: [{ key: 'o/0', change: 'deleted' }],
        },
      ]);
      expect((await run('log nothing/')).stderr).toContain('Found no change');
      await fails('undo --prefix o/ --to 1h-ago', 'Hint: `kvctl log PREFIX`');

      const child = start('log o/ --limit 1 --follow');
      onTestFinished(() => void child.kill());
      const output = createInterface(child.stdout)[Symbol.asyncIterator]();
      expect(`${(await output.next()).value}\n`).toBe(lines[2]);
      await ok('put o/new 1');
      expect((await output.next()).value).toMatch(/^revision \d+, seen \S+Z: 1 key: \+ "o\/new"$/);
    });

    test('a version that history lists can be read and restored after a compaction', async () => {
      const old = await all('put c/a kept', 'put c/b kept');
      const compacted = await all('put d/b later', 'put elsewhere 3');
      await all('put c/a mistake', `compaction ${compacted}`);
      expect(await ok('history c/a')).toContain(`revision ${BigInt(old) - 1n}: version 1 "kept"`);
      expect(await run(`get c/a --at ${old}`)).toMatchObject({ stdout: 'c/a\nkept\n', stderr: '' });
      await fails(`get d/b --at ${old}`, 'compacted');
      await fails(
        `undo --exact-key c/a --exact-key d/b --to ${old} -y`,
        `"d/b" existed then, and with which value. Give revision ${compacted}`,
      );
      await ok(`undo --exact-key c/a --to ${BigInt(old) - 1n} --yes`);
      expect(await values('c/')).toBe('c/a kept c/b kept');
      await ok('put c/b mistake');
      const words = `undo --prefix c/ --to ${old} --yes`;
      expect((await run(words)).stderr).toContain(
        `any key that was deleted by revision ${compacted}`,
      );
      expect(await values('c/')).toBe('c/a kept c/b kept');
      await fails(words, 'kvutl snapshot dump');
      for (const log of ['log c/', 'log c/ --limit 9']) {
        const { stdout, stderr } = await run(log);
        expect(stdout.match(/^revision/gm)).toHaveLength(4);
        expect(stderr).toBe(`History before revision ${compacted} was compacted.\n`);
      }
    });
  });
}

describe('with an audit log', () => {
  const [audit, data] = [newPath(), newPath()];
  const flags = [`--audit-log=${audit}`, `--wal-dir=${data}`, '--unsafe-no-fsync'];
  const { argsOf, ok, ask, fill, keys } = useServer(DAEMON, flags);

  test('a preview sends no values, and is not audited as a write', async () => {
    const words = `import ${fileWith('{"key":"p/a","value":"for-another-cluster"}')}`;
    await ok(`${words} --dry-run`);
    expect((await ask(words, () => 'n\n')).stderr).toContain('Nothing was written');
    await ok('put p/mark a-real-value');
    const log = readdirSync(data, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => readFileSync(join(entry.parentPath, entry.name)));
    const isLogged = (text: string): boolean => log.some((bytes) => bytes.includes(text));
    expect([isLogged('a-real-value'), isLogged('for-another-cluster')]).toEqual([true, false]);
    await expect.poll(() => readFileSync(audit, 'utf8')).toContain('p/mark');
    expect(readFileSync(audit, 'utf8')).not.toContain('"p/a"');
  });

  test('an import with --yes finishes although its reader has gone', async () => {
    const child = spawn(kvctl.command, [...kvctl.prefix, ...argsOf('import - --yes')]);
    child.stdout.destroy();
    await once(child.stdout, 'close');
    child.stdin.end(linesOf('r/', 3));
    const [stderr, [exit]] = await Promise.all([
      child.stderr.toArray(),
      once(child, 'exit') as Promise<[number]>,
    ]);
    expect([exit, stderr.join('')]).toEqual([
      0,
      expect.stringContaining('the command has finished'),
    ]);
    expect((await keys('r/')).match(/"key"/g)).toHaveLength(3);
  });

  test('log --limit finds old revisions behind many others', async () => {
    await ok('put old/a 1');
    await ok('put old/b 1');
    await fill('/registry/', 300);
    await ok('put old/c 1');
    expect((await ok('log old/ --limit 2')).match(/".*"/g)).toEqual(['"old/b"', '"old/c"']);
    expect((await ok('log /registry/')).match(/^revision/gm)).toHaveLength(300);
  });
});

describe('with a continuous backup', () => {
  const backup = newPath();
  const { run, ok, revision } = useServer(DAEMON, [
    `--backup-dir=${backup}`,
    '--backup-interval=1s',
  ]);
  const put = (path: string, metadata: object = {}): Promise<string> =>
    ok(`put /registry/${path} ${JSON.stringify({ apiVersion: 'v1', kind: 'Any', metadata })}`);
  const undo = 'undo --namespace shop --dry-run';
  const untilBackupSays = (flags: string, text: string): Promise<void> =>
    vi.waitFor(async () => {
      expect((await run(`${undo} --backup ${backup}${flags}`)).stderr).toContain(text);
    }, 90_000);

  test('the advice follows a run of deletions across a compaction', async () => {
    for (const name of ['kube-system', 'shop']) await put(`namespaces/${name}`);
    for (const name of ['a', 'b', 'c']) await put(`secrets/shop/${name}`);
    const good = await revision();
    await untilBackupSays(` --to ${good}`, `The restore point is revision ${good}`);
    for (const name of ['a', 'b']) await ok(`del /registry/secrets/shop/${name}`);
    const compacted = await revision();
    await ok(`compaction ${compacted}`);
    await ok('del /registry/secrets/shop/c');
    await put('namespaces/shop', { deletionTimestamp: '2030-01-31T12:00:00Z' });
    const to = ` --to ${await revision()}`;
    expect((await run(undo + to)).stderr).toMatch(
      new RegExp(`Give --to ${compacted},.*The history begins there`),
    );
    await untilBackupSays(to, `Give --to ${good},`);
  }, 240_000);
});
