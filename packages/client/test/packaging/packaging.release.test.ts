/**
 * Goal: a new, empty project can use the published package. Method: the packed tarball is installed by npm beside Node
 * 26.0, the oldest that is promised, and the documents' examples run there as modules and by `require`; their types
 * are checked by the last TypeScript releases.
 *
 * It needs the package registry.
 */
import { mkdirSync, mkdtempSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DAEMON, etcdPath, Member, need, succeed } from '@kv/harness';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { allKeys, Client } from '../../src/index.js';
import { at, javascript, packageDir, readExamples, required } from '../docs/examples.js';
import { closeExpectingNoCrash } from '../no-crash.js';

const nodeFloor = '26.0.0';
const managers = ['pnpm@10', 'yarn@1', 'yarn4@npm:@yarnpkg/cli-dist@4'];
const entries = ['@kv/client', '@kv/client/raw', '@kv/client/grpc-js'];
/** Minor releases, newest last. */
const typescripts = ['5.8', '5.9', '6.0', '7.0', '7.1'];

const outputOf = (command: string, words: readonly string[], cwd: string): Promise<string> =>
  succeed(command, words, { cwd, timeoutMs: 300_000 });

describe('the packed client', { timeout: 300_000 }, () => {
  let [folder, app, tools, node, tarball] = ['', '', '', '', ''];
  const examples = readExamples();
  let server: Member;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'kv-packaging-'));
    [app, tools] = [join(folder, 'app'), join(folder, 'tools')];
    node = join(tools, 'node_modules', 'node', 'bin', 'node');
    server = await Member.start({ program: need.etcd() === undefined ? etcdPath() : DAEMON });
    await outputOf('pnpm', ['pack', '--pack-destination', folder], packageDir);
    tarball = join(folder, readdirSync(folder).find((name) => name.endsWith('.tgz')) ?? '');
    for (const dir of [app, tools]) {
      mkdirSync(dir);
      writeFileSync(join(dir, 'package.json'), '{"private":true}');
    }
    const quiet = ['install', '--no-audit', '--no-fund', '--loglevel', 'error'];
    await outputOf('npm', [...quiet, tarball], app);
    const compilers = typescripts.map((version) => `ts${version}@npm:typescript@~${version}.0`);
    await outputOf(
      'npm',
      [...quiet, `node@${nodeFloor}`, ...compilers, '@types/node@26', ...managers],
      tools,
    );
  }, 600_000);

  afterAll(async () => {
    await closeExpectingNoCrash(server);
    await rm(folder, { recursive: true, force: true });
  }, 120_000);

  beforeEach(async () => {
    await using client = await Client.open({ endpoints: [server.endpoint] });
    await client.kv.delete(allKeys);
  });

  test('installs alone, and lets other packages be installed beside it', async () => {
    const listed = await outputOf('npm', ['query', ':root > *'], app);
    const names = (JSON.parse(listed) as { readonly name: string }[]).map(({ name }) => name);
    expect(names).toEqual(['@kv/client']);
    // Rejects where a bundled package asks for something that npm does not find or understand.
    await outputOf('npm', ['ls', '--all'], app);
  });

  test('has no native code, and nothing runs at installation', () => {
    const files = readdirSync(join(app, 'node_modules'), { recursive: true }).map(String);
    expect(files.filter((name) => /\.node$|binding\.gyp$|\.(so|dylib|dll)$/.test(name))).toEqual(
      [],
    );
    const manifests = files.filter((name) => name.endsWith('package.json'));
    const texts = manifests.map((name) => readFileSync(join(app, 'node_modules', name), 'utf8'));
    expect(texts.filter((text) => text.includes('"scripts"'))).toEqual([]);
  });

  test.each([
    ['pnpm 10', ['pnpm', 'bin', 'pnpm.cjs'], ['add'], false],
    ['yarn 1', ['yarn', 'bin', 'yarn.js'], ['add', '--cache-folder', 'cache'], false],
    ['yarn 4', ['yarn4', 'bin', 'yarn.js'], ['add'], true],
  ])('%s installs it', async (name, program, words, isRunner) => {
    const dir = join(folder, name);
    mkdirSync(dir);
    writeFileSync(join(dir, 'package.json'), '{"private":true}');
    // Without a lock file yarn 4 takes a folder for a part of a project above it.
    writeFileSync(join(dir, 'yarn.lock'), '');
    const manager = join(tools, 'node_modules', ...program);
    await outputOf(process.execPath, [manager, ...words, `@kv/client@file:${tarball}`], dir);
    const path = join(dir, 'program.cjs');
    writeFileSync(
      path,
      `console.log(${entries.map((entry) => `typeof require('${entry}')`).join()})`,
    );
    // Yarn 4 creates no `node_modules`, so programs must be run through it.
    const through = isRunner ? [manager, 'node'] : [];
    const printed = await outputOf(process.execPath, [...through, path], dir);
    expect(printed.trim()).toBe(entries.map(() => 'object').join(' '));
  });

  test.each(examples)(`$name runs on Node ${nodeFloor}`, async ({ name, code, prints }) => {
    const path = join(app, `${name}.mjs`);
    writeFileSync(path, javascript(at(server.endpoint, code)));
    expect(await outputOf(node, [path], app)).toBe(prints);
  });

  test.each(examples)(
    `$name runs on Node ${nodeFloor} by require`,
    async ({ name, code, prints }) => {
      const path = join(app, `${name}.cjs`);
      writeFileSync(path, required(javascript(at(server.endpoint, code))));
      expect(await outputOf(node, ['--no-warnings', path], app)).toBe(prints);
    },
  );

  test.each([
    ['import', 'mjs'],
    ['require', 'cjs'],
  ])('with %s, only a cron expression loads the calendar', async (_how, extension) => {
    const code = `import { registerHooks } from 'node:module';
const loaded = [];
registerHooks({ load: (url, context, next) => (loaded.push(url), next(url, context)) });
const hasCalendar = () => loaded.some((url) => url.includes('croner'));
const { Client } = ${extension === 'mjs' ? 'await import' : 'require'}('@kv/client');
const client = await Client.open({ endpoints: ['${server.endpoint}'] });
await client.queue('q').schedule('a', { everySeconds: 3600, value: '' });
console.log(hasCalendar());
await client.queue('q').schedule('b', { cron: '@daily', value: '' });
console.log(hasCalendar());
await client.close();`;
    const path = join(app, `calendar.${extension}`);
    writeFileSync(path, extension === 'mjs' ? code : required(code));
    // The schedules were not closed, so the program exits only if closing the client has ended them.
    expect(await outputOf(process.execPath, [path], app)).toBe('false\ntrue\n');
  });

  test.each(typescripts)(
    'its types compile with TypeScript %s, declarations included',
    async (version) => {
      for (const { name, code } of examples) writeFileSync(join(app, `${name}.mts`), code);
      const options = {
        compilerOptions: {
          strict: true,
          noEmit: true,
          skipLibCheck: false,
          target: 'es2022',
          module: 'nodenext',
          lib: ['es2023', 'esnext.disposable'],
          types: ['node'],
          typeRoots: [join(tools, 'node_modules', '@types')],
        },
        include: ['*.mts'],
      };
      writeFileSync(join(app, 'tsconfig.json'), JSON.stringify(options));
      const compiler = join(tools, 'node_modules', `ts${version}`, 'bin', 'tsc');
      expect(await outputOf(process.execPath, [compiler, '-p', app], app)).toBe('');
    },
  );
});
