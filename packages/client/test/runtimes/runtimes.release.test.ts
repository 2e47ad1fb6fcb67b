/**
 * Goal: the client works where applications are tested and run. Method: the documents' examples and `application.cjs` run against real members, under
 * Jest in both of its environments, under the fake timers of Jest and sinon, and on Bun.
 *
 * It needs the package registry.
 */
import { cpSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Authority, Member, run, succeed } from '@kv/harness';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { allKeys, Client } from '../../src/index.js';
import { at, javascript, packageDir, readExamples, required } from '../docs/examples.js';
import { closeExpectingNoCrash } from '../no-crash.js';

describe('the client', { timeout: 300_000 }, () => {
  const examples = readExamples([], true);
  let app = '';
  let plain: Member, secure: Member;
  /** The options of `Client.open`, as source code. */
  let plainOptions: string, secureOptions: string, distrustingOptions: string;

  beforeAll(async () => {
    app = mkdtempSync(join(tmpdir(), 'kv-runtimes-'));
    const [authority, other] = [new Authority(app), new Authority(app, { name: 'other' })];
    plain = await Member.start();
    secure = await Member.start({ tls: { client: authority.issue('member') } });
    const trusting = ({ file }: Authority): string =>
      JSON.stringify({ endpoints: [secure.endpoint], tls: { caFile: file } });
    plainOptions = JSON.stringify({
      endpoints: [plain.endpoint.replace('127.0.0.1', 'localhost')],
    });
    [secureOptions, distrustingOptions] = [trusting(authority), trusting(other)];
    write('package.json', '{"private":true}');
    const tools = ['jest@30', 'jest-environment-jsdom@30', 'sinon@22', 'bun@1'];
    const quiet = ['--prefer-offline', '--no-audit', '--no-fund', '--loglevel', 'error'];
    await succeed('npm', ['install', ...quiet, ...tools], { cwd: app, timeoutMs: 500_000 });
    mkdirSync(join(app, 'node_modules', '@kv'));
    symlinkSync(packageDir, join(app, 'node_modules', '@kv', 'client'));
    symlinkSync(join(packageDir, 'node_modules', 'zod'), join(app, 'node_modules', 'zod'));
    cpSync(join(import.meta.dirname, 'application.cjs'), join(app, 'application.cjs'));
  }, 600_000);

  afterAll(async () => {
    for (const member of [plain, secure]) await closeExpectingNoCrash(member);
    await rm(app, { recursive: true, force: true });
  }, 120_000);

  function write(name: string, content: string): string {
    writeFileSync(join(app, name), content);
    return join(app, name);
  }

  const outputOf = (program: string, ...words: readonly string[]): Promise<string> =>
    succeed(program, words, { cwd: app, timeoutMs: 280_000 });
  const tool = (name: string): string => join(app, 'node_modules', '.bin', name);

  describe.each(['node', 'jsdom'])('under Jest, in the environment %s,', (testEnvironment) => {
    async function jest(code: string, enableGlobally: boolean): Promise<void> {
      write('app.test.js', code);
      const config = {
        testEnvironment,
        transform: {},
        testTimeout: 60_000,
        fakeTimers: { enableGlobally },
      };
      await outputOf(tool('jest'), '--runInBand', `--config=${JSON.stringify(config)}`);
    }

    test.each(['real', 'fake'])('runs the examples with %s timers', async (timers) => {
      // Jest gives a test a `process` of its own, which receives no signals.
      // The sender of webhooks needs `fetch`, which jsdom lacks, and itself waits for `Date.now()` to advance.
      const isPlain = testEnvironment === 'node' && timers === 'real';
      const tests = examples
        .filter(({ code }) => !code.includes('SIGTERM') && (isPlain || !code.includes('fetch(')))
        .map(
          ({ name, code, prints }) => `test('${name}', async () => {
  let printed = '';
  const console = { log: (...values) => (printed += format(...values) + '\\n') };
  ${required(javascript(at(plain.endpoint, code))).replace('(async () => {', 'await $&')}
  expect(printed).toBe(${JSON.stringify(prints)});
});`,
        );
      const head = `const { format } = require('node:util');
beforeEach(async () => {
  const client = await require('@kv/client').Client.open(${plainOptions});
  await client.kv.delete({ all: true });
  await client.close();
});`;
      await jest([head, ...tests].join('\n'), timers === 'fake');
    });

    test('works while a test fakes the timers and the date, and afterwards', () =>
      jest(
        `const { useClient } = require('./application.cjs');
test('fake', () => {
  jest.useFakeTimers({ now: 0 });
  return useClient(${secureOptions}, () => jest.advanceTimersByTime(3_600_000));
});
test('real', () => (jest.useRealTimers(), useClient(${plainOptions})));`,
        false,
      ));
  });

  test.each([
    ['before the client is loaded', `sinon.useFakeTimers(); await load().useClient(OPTIONS);`],
    ['before it connects', `load(); sinon.useFakeTimers(); await load().useClient(OPTIONS);`],
    ['after it has connected', `await load().useClient(OPTIONS, () => sinon.useFakeTimers());`],
  ])('works with the fake timers of sinon, installed %s', async (_when, code) => {
    for (const options of [plainOptions, secureOptions]) {
      const program = `const sinon = require('sinon');
const load = () => require('./application.cjs');
(async () => { ${code.replace('OPTIONS', options)} sinon.restore(); console.log('done'); })();`;
      expect(await outputOf(process.execPath, write('sinon.cjs', program))).toBe('done\n');
    }
  });

  describe('on Bun', () => {
    test.each(examples)('runs $name', async ({ name, code, prints }) => {
      await using client = await Client.open({ endpoints: [plain.endpoint] });
      await client.kv.delete(allKeys);
      // Bun's own `console.log` has another format for objects.
      const log = `console.log = (...values) => process.stdout.write(require('node:util').format(...values) + '\\n');\n`;
      const path = write(`${name}.mts`, log + at(plain.endpoint, code));
      expect(await outputOf(tool('bun'), '--no-install', path)).toBe(prints);
    });

    test('works with and without TLS, and names a wrong CA', async () => {
      const program = `const { useClient } = require('./application.cjs');
for (const options of [${plainOptions}, ${secureOptions}]) await useClient(options);
await useClient(${distrustingOptions}).catch((error) => console.log(error.code));`;
      const { stdout, stderr } = await run(
        tool('bun'),
        ['--no-install', write('tls.mjs', program)],
        { cwd: app, timeoutMs: 120_000 },
      );
      expect([stdout, stderr]).toEqual(['certificateUntrusted\n', '']);
    });
  });
});
