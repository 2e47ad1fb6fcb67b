/**
 * Goal: a release can be cut, as docs/releasing.md describes. Method: release the last commit in a temporary clone that has no remote, no
 * tags and no folder beside it. The key is temporary, and the registry is a verdaccio on the loopback address that forwards nothing.
 */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePort, need, needs } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { putAndGet, withMember } from '../../../scripts/package/programs.mjs';
import { currentVersion } from '../../../scripts/release/version.mjs';
import { root } from './workspace.js';

const withTools = needs(need.programs('apt-get', 'dpkg-deb', 'minisign', 'nfpm', 'verdaccio'));
/** A step builds and packs everything, possibly beside other tests. */
const STEP_MS_MAX = 15 * 60_000;
const ARCH = `--arch=${process.arch}`;

const ENV: NodeJS.ProcessEnv = {
  ...process.env,
  // The releaser's own settings might sign commits or run hooks.
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_AUTHOR_NAME: 'Releaser',
  GIT_AUTHOR_EMAIL: 'releaser@example.com',
  GIT_COMMITTER_NAME: 'Releaser',
  GIT_COMMITTER_EMAIL: 'releaser@example.com',
  // A build on all cores would starve the clusters of other tests.
  TURBO_CONCURRENCY: '1',
  NODE_PATH: undefined,
  npm_config_audit: 'false',
  npm_config_update_notifier: 'false',
};

/** Resolves to the program's output, or rejects with it. */
function run(cwd: string, [program = '', ...args]: readonly string[], env = {}): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { cwd, env: { ...ENV, ...env }, maxBuffer: 1 << 26 };
    execFile(program, args, options, (error, stdout, stderr) => {
      if (error === null) resolve(stdout);
      else reject(new Error(`${program} ${args.join(' ')} failed:\n${stdout}${stderr}`));
    });
  });
}

const release = (clone: string, args: readonly string[], env = {}): Promise<string> =>
  run(clone, ['npm', 'run', '--silent', 'release', '--', ...args], env);
const only = (...steps: readonly string[]): string[] => steps.map((step) => `--only=${step}`);
const read = (...path: readonly string[]): string => readFileSync(join(...path), 'utf8');

async function cloneOf(source: string, folder: string): Promise<void> {
  await run(source, ['git', 'clone', '--quiet', '--no-tags', '.', folder]);
  await run(folder, ['git', 'remote', 'remove', 'origin']);
  symlinkSync(join(root, '.toolchain'), join(folder, '.toolchain'));
}

/** Starts a registry for the rest of the test. Returns its URL, and the line of an .npmrc that logs a new user in. */
async function startRegistry(folder: string): Promise<{ url: string; login: string }> {
  const config = {
    storage: './storage',
    max_body_size: '100mb',
    auth: { htpasswd: { file: './users' } },
    packages: { '@kv/*': { access: '$all', publish: '$authenticated' } },
    web: { enable: false },
    log: { type: 'stdout', level: 'warn' },
  };
  mkdirSync(folder);
  writeFileSync(join(folder, 'config.yaml'), JSON.stringify(config));
  const address = `127.0.0.1:${String(await freePort())}`;
  const args = ['--config', join(folder, 'config.yaml'), '--listen', address];
  const server = spawn('verdaccio', args, { env: ENV, stdio: ['ignore', 'ignore', 'inherit'] });
  const exited = once(server, 'exit');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await exited;
  });
  const url = `http://${address}`;
  await expect.poll(async () => (await fetch(`${url}/-/ping`)).ok, { interval: 200 }).toBe(true);
  const response = await fetch(`${url}/-/user/org.couchdb.user:releaser`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'releaser', password: 'rehearsal' }),
  });
  const { token } = (await response.json()) as { token: string };
  return { url, login: `//${address}/:_authToken=${token}` };
}

/** Starts a server that stands for the releaser's usual registry, and records what it is asked. */
async function startBystander(): Promise<{ url: string; requests: unknown[] }> {
  const requests: unknown[] = [];
  const server = createServer((request, response) => {
    requests.push(request.url);
    response.writeHead(403).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return { url: `http://127.0.0.1:${(server.address() as { port: number }).port}`, requests };
}

interface Member {
  readonly kvctl: (...args: readonly string[]) => string;
  /** The URL for clients. */
  readonly client: string;
}

const APPLICATION = `
  import { Client } from '@kv/client';
  import { openEmbedded } from '@kv/embedded';
  import { createTestCluster } from '@kv/testing';
  await using remote = await Client.open({ endpoints: [process.argv[1]] });
  await using embedded = await openEmbedded({ dataDir: 'embedded' });
  await using cluster = await createTestCluster();
  const greeting = (await remote.kv.find('greeting')).text();
  for (const client of [embedded, await cluster.client()]) {
    await client.kv.put('copy', greeting);
    console.log((await client.kv.find('copy')).text());
  }`;

describe('a release', { ...withTools, timeout: STEP_MS_MAX }, () => {
  let work: string;
  let clone: string;
  let files: string;
  let version: string;
  let publicKey: string;

  beforeAll(async () => {
    work = mkdtempSync(join(tmpdir(), 'kv-release-'));
    clone = join(work, 'first', 'kv');
    files = join(clone, 'release');
    for (const name of ['own', 'other']) {
      await run(work, ['minisign', '-G', '-W', '-s', `${name}.key`, '-p', `${name}.pub`]);
    }
    publicKey = `--public-key=${join(work, 'own.pub')}`;
    await cloneOf(root, clone);
    // Right after a release, the repository has no changeset.
    const changeset = "---\n'@kv/client': minor\n---\n\nThe release was rehearsed.\n";
    writeFileSync(join(clone, '.changeset', 'rehearsal.md'), changeset);
    // The build before the tests has checked the types. Checking them again would double the time of each build, for the same output.
    const settings = read(clone, 'tsconfig.base.json').replace('"strict"', '"noCheck": true, $&');
    writeFileSync(join(clone, 'tsconfig.base.json'), settings);
    const key = `--key=${join(work, 'own.key')}`;
    const steps = [...only('version', 'pack', 'sign', 'tag'), key, ARCH];
    await expect(release(clone, steps)).rejects.toThrow('changes that are not committed');
    await run(clone, ['git', 'add', '.changeset', 'tsconfig.base.json']);
    await run(clone, ['git', 'commit', '--quiet', '--message=Prepare the rehearsal']);
    // A step `version` that fails at its very end must leave the changesets, or the next attempt would have no changelog.
    const hook = join(clone, '.git', 'hooks', 'pre-commit');
    mkdirSync(dirname(hook), { recursive: true });
    writeFileSync(hook, '#!/bin/sh\nexit 1\n', { mode: 0o755 });
    await expect(release(clone, only('version'))).rejects.toThrow('The step version failed');
    rmSync(hook);
    console.log(await release(clone, steps));
    ({ version } = JSON.parse(read(clone, 'package.json')) as { version: string });
  }, STEP_MS_MAX);

  afterAll(() => {
    rmSync(work, { recursive: true, force: true });
  }, STEP_MS_MAX);

  it('raises the version, writes one changelog, and tags its commit', async () => {
    expect(version).not.toBe(currentVersion());
    expect(await run(clone, ['git', 'describe', '--dirty'])).toBe(`v${version}\n`);
    expect(readdirSync(join(clone, '.changeset'))).toEqual(['config.json']);
    expect(globSync('{proto,packages/*,apps/*}/CHANGELOG.md', { cwd: clone })).toEqual([]);
    const sectionsOf = (text: string): string[] => text.split(/^## /m).slice(1);
    const [newest, ...older] = sectionsOf(read(clone, 'CHANGELOG.md'));
    expect(newest).toMatch(new RegExp(`^${version}\n.*\n- The release was rehearsed`, 's'));
    expect(older).toEqual(sectionsOf(await run(clone, ['git', 'show', 'HEAD~:CHANGELOG.md'])));
    expect(read(clone, 'deploy', 'compose.yaml')).toContain(`kv-${version}-linux-x64.image.tar`);
    expect(read(clone, 'packages/rpc/dist/client/version.js')).toContain(`'${version}'`);
    await expect(release(clone, only('version'))).rejects.toThrow('There is nothing to release');
  });

  it('is not deleted by a dry run, and is not cut a second time from another commit', async () => {
    await expect(release(clone, ['--dry-run', ...only('pack')])).rejects.toThrow(
      'holds a signed release',
    );
    const misplaced = ['npm', 'run', 'release', '--dry-run', '--', ...only('tag')];
    await expect(run(clone, misplaced)).rejects.toThrow('after the two dashes');
    await run(clone, ['git', 'commit', '--quiet', '--allow-empty', '--message=Fix something']);
    onTestFinished(async () => {
      await run(clone, ['git', 'reset', '--quiet', 'HEAD~']);
    });
    const sign = [...only('sign'), `--key=${join(work, 'own.key')}`];
    await expect(release(clone, sign)).rejects.toThrow(`v${version} is already the release of`);
  });

  it('is verified with the standard tools, and only with the key that signed it', async () => {
    const verify = 'minisign -V -m SHA256SUMS -p "$0" && sha256sum --check SHA256SUMS';
    const output = await run(files, ['sh', '-c', verify, join(work, 'own.pub')]);
    for (const ending of ['tar.gz', 'image.tar', 'deb', 'rpm'])
      expect(output).toContain(`kv-${version}-linux-${process.arch}.${ending}: OK`);
    await release(clone, [...only('verify'), publicKey]);
    const other = [...only('verify'), `--public-key=${join(work, 'other.pub')}`];
    await expect(release(clone, other)).rejects.toThrow('no valid signature');
  });

  it('is neither verified nor published after a change to its files', async () => {
    const { url, requests } = await startBystander();
    const publish = (): Promise<string> =>
      release(clone, [...only('publish'), publicKey, `--registry=${url}`]);
    const name = `npm/kv-wire-${version}.tgz`;
    for (const path of [name, 'SHA256SUMS'].map((each) => join(files, each))) {
      const original = readFileSync(path);
      onTestFinished(() => {
        writeFileSync(path, original);
      });
    }
    const added = join(files, 'npm', 'added.tgz');
    onTestFinished(() => {
      rmSync(added, { force: true });
    });

    writeFileSync(added, '');
    await expect(publish()).rejects.toThrow('not in SHA256SUMS: npm/added.tgz');
    rmSync(added);
    appendFileSync(join(files, name), '\0');
    await expect(publish()).rejects.toThrow(`not in SHA256SUMS: ${name}`);
    // A checksum that fits the changed file does not help without the key.
    const line = await run(files, ['sha256sum', name]);
    const sums = read(files, 'SHA256SUMS').replace(new RegExp(`^\\w+ +${name}\n`, 'm'), line);
    writeFileSync(join(files, 'SHA256SUMS'), sums);
    await expect(publish()).rejects.toThrow('no valid signature');
    expect(requests).toEqual([]);
  });

  it('is published to the named registry alone, and works when it is installed from there', async () => {
    const registry = await startRegistry(join(work, 'registry'));
    const usual = await startBystander();
    const settings = [`registry=${usual.url}`, `@kv:registry=${usual.url}`, registry.login];
    writeFileSync(join(work, 'npmrc'), settings.join('\n'));
    const env = {
      npm_config_userconfig: join(work, 'npmrc'),
      npm_config_cache: join(work, 'cache'),
    };
    // This stands for an earlier attempt that was interrupted after its first package.
    const first = join(files, 'npm', `kv-wire-${version}.tgz`);
    const flags = [`--registry=${registry.url}`, `--@kv:registry=${registry.url}`];
    await run(work, ['npm', 'publish', first, ...flags], env);
    const publish = [...only('publish'), publicKey, `--registry=${registry.url}`];
    expect(await release(clone, publish, env)).toContain(`already has kv-wire-${version}.tgz`);
    expect(usual.requests).toEqual([]);

    const cwd = join(work, 'application');
    mkdirSync(cwd);
    writeFileSync(join(cwd, 'package.json'), '{}\n');
    writeFileSync(join(cwd, '.npmrc'), `@kv:registry=${registry.url}\n`);
    const install = (...names: readonly string[]): Promise<string> =>
      run(cwd, ['npm', 'install', ...names.map((name) => `@kv/${name}@${version}`)]);
    const evaluate = (...args: readonly string[]): Promise<string> =>
      run(cwd, [process.execPath, '--input-type=module', '--eval', ...args]);
    await install('etcd', 'etcdctl', 'etcdutl', 'client', 'embedded', 'testing');
    const command = (name: string): string[] => [join(cwd, 'node_modules', '.bin', name)];
    expect(await run(cwd, [...command('etcd'), '--version'])).toContain(version);
    for (const name of ['kvctl', 'kvutl']) {
      expect(await run(cwd, [...command(name), 'version'])).toContain(version);
    }
    await withMember({ command, options: { cwd, env: ENV } }, [], async (member: Member) => {
      putAndGet(member);
      expect(await evaluate(APPLICATION, member.client)).toBe('hello\nhello\n');
    });
  });

  it('has an archive and an image that serve', async () => {
    const check = ['scripts/package/artifacts.mjs', '--quick', `--from=${files}`];
    const output = await run(clone, [process.execPath, ...check, ...only('archive', 'image')]);
    expect(output).toMatch(/^ok +archive .*\nok +image /);
  });

  it('has the same bytes when its commit is built again, later and in another folder', async () => {
    const second = join(work, 'second');
    await cloneOf(clone, second);
    await release(second, [...only('pack'), ARCH], { TZ: 'Asia/Tokyo' });
    expect(read(second, 'release', 'SHA256SUMS')).toBe(read(files, 'SHA256SUMS'));
  });
});
