/**
 * Goal: the documented installs work with npm, pnpm and yarn, need no Python and no compiler, and ask no registry for one of our names.
 * Method: install into an empty project, delete all but the manifest and the lockfile, install again, and use the result.
 */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { freePort, need, needs, packedFolder, ROOT, succeed, tarballsIn } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { MANAGERS, newProject, prepareMachine, type Machine, type Project } from './managers.ts';

const TEST_MS_MAX = 20 * 60_000;
const CORE = ['raft', 'wal', 'mvcc', 'lease', 'watch', 'server', 'ctl'];

/** Before pnpm builds a repository, it verifies the signature of the pnpm that the repository names. Many mirrors serve no signatures. */
const signatures = await succeed('npm', ['view', 'pnpm', 'dist.signatures']);
const withSignatures = needs(
  need.that(signatures.trim() !== '', "needs a registry that serves npm's signatures"),
);

const readme = (name: string): string =>
  readFileSync(join(ROOT, 'packages', name, 'README.md'), 'utf8');
const blockOf = (name: string, language: string): string =>
  readme(name).split(`\n\`\`\`${language}\n`)[1]?.split('```')[0] ?? '';

const USE_BCRYPT = "await store.auth.users.add('ann', 'secret');";

/** The store must use the application's own copy of the client. */
const useStore = (client: string, open: string): string => `
  import { Client } from '${client}';
  ${open}
  await store.kv.put('greeting', 'hello');
  console.log((await store.kv.find('greeting')).text(), String(store instanceof Client));
  await store.close();`;
const openEmbedded = (name: string): string =>
  `const store = await (await import('${name}')).openEmbedded({ dataDir: 'data' }); ${USE_BCRYPT}`;
const OPEN_CLUSTER = `
  await using cluster = await (await import('@kv/testing')).createTestCluster();
  const store = await cluster.client();`;

/** The daemon finds its addons and its threads in another way than the embedded store does. */
const openDaemon = (url: string): string => `
  const main = (await import('node:url')).fileURLToPath(new URL('lib/etcd/dist/main.js', import.meta.resolve('kv/package.json')));
  const flags = ['--listen-client-urls=${url}', '--advertise-client-urls=${url}', '--listen-peer-urls=http://127.0.0.1:0'];
  const daemon = (await import('node:child_process')).spawn(process.execPath, [main, ...flags]);
  await using stop = { [Symbol.asyncDispose]: async () => daemon.kill() };
  daemon.stderr.pipe(process.stderr);
  await new Promise((resolve) => daemon.stderr.on('data', (text) => text.includes('ready to serve') && resolve()));
  const store = await Client.open({ endpoints: ['${url}'] });
  ${USE_BCRYPT}`;

const work = mkdtempSync(join(tmpdir(), 'kv-installs-'));
let machine: Machine;
let release: string;

beforeAll(async () => {
  release = await packedFolder('tarball', 'embedded', 'testing', 'packages');
  machine = await prepareMachine(work);
}, TEST_MS_MAX);

afterAll(() => {
  rmSync(work, { recursive: true, force: true });
}, TEST_MS_MAX);

describe.each(MANAGERS)('$name', { timeout: TEST_MS_MAX }, (manager) => {
  async function install(args: readonly string[]): Promise<Project> {
    const project = await newProject(machine);
    const relative = args.map((argument) => {
      if (!argument.endsWith('.tgz')) return argument;
      copyFileSync(argument, join(project.path, basename(argument)));
      return `./${basename(argument)}`;
    });
    await project.run(manager.add, ...relative);
    project.clean();
    await project.run(manager.fromLockfile);
    expect(project.requests).toEqual([]);
    return project;
  }

  function evaluate(project: Project, code: string): Promise<string> {
    writeFileSync(
      join(project.path, 'main.mjs'),
      process.getBuiltinModule('node:module').stripTypeScriptTypes(code),
    );
    return project.run(['node'], 'main.mjs');
  }

  async function checkWhole(project: Project): Promise<void> {
    for (const open of [
      openEmbedded('kv/embedded'),
      openDaemon(`http://127.0.0.1:${await freePort()}`),
    ]) {
      expect(await evaluate(project, useStore('kv', open))).toBe('hello true\n');
    }
    expect(await project.run(manager.exec, 'etcd', '--version')).toContain('etcd Version');
    expect(await project.run(manager.exec, 'kvctl', 'version')).toContain('3.7');
    expect(await project.run(manager.exec, 'kvutl', 'hashkv', 'data/member/snap/db')).toMatch(
      /\d+, 2,/,
    );
  }

  test('would be noticed if it asked for one of our names', async () => {
    const project = await newProject(machine);
    await expect(project.run(manager.add, '@kv/wire')).rejects.toThrow();
    expect(project.requests).toContain('/@kv/wire');
  });

  test('installs the package kv', async () => {
    await checkWhole(await install(tarballsIn(release, 'kv')));
  });

  test('installs the client, the embedded store and the test cluster', async () => {
    const project = await install(tarballsIn(release, 'kv-client', 'kv-embedded', 'kv-testing'));
    for (const open of [openEmbedded('@kv/embedded'), OPEN_CLUSTER]) {
      expect(await evaluate(project, useStore('@kv/client', open))).toBe('hello true\n');
    }
  });

  // The tests of the examples show that each README's list is complete by itself.
  test('installs the core packages that their READMEs name', async () => {
    const names = new Set(
      CORE.flatMap((name) => /kv-\{(.*)\}/.exec(blockOf(name, 'sh'))?.[1]?.split(',') ?? []),
    );
    const project = await install(
      tarballsIn(join(release, 'packages'), ...[...names].map((name) => `kv-${name}`)),
    );
    await evaluate(project, CORE.map((name) => `import '@kv/${name}';`).join('\n'));
    expect(await evaluate(project, blockOf('server', 'ts'))).toBe(blockOf('server', 'text'));
  });

  // Yarn 4 cannot build any repository that uses pnpm.
  if (manager.name !== 'yarn 4') {
    const options = manager.name === 'pnpm' ? withSignatures : {};
    test('installs the last commit from git', options, async () => {
      const address = `git+${pathToFileURL(ROOT).href}`;
      const allow = manager.name === 'pnpm' ? [`--allow-build=kv@${address}`] : [];
      await checkWhole(await install([...allow, address]));
    });
  }
});
