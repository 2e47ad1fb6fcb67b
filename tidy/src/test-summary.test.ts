/**
 * Goal: the last lines of a test run name everything that failed, and nothing that went wrong can look like a pass. Method: run vitest on
 * small files that fail in each possible way, run small processes as checks, and read the summary.
 */
import { mkdtempDisposableSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { runProcess } from '../../scripts/test/processes.mjs';
import { outcomeOfCheck, outcomeOfTests, summaryOf } from '../../scripts/test/report.mjs';
import { skipExplainer } from '../../scripts/test/skips.mjs';
import { root } from './workspace.js';

const temporary = mkdtempDisposableSync(join(tmpdir(), 'kv-summary-'));
const folder = realpathSync(temporary.path);
afterAll(() => {
  temporary.remove();
});

const explainSkip = skipExplainer([
  { text: 'moto is not available', holds: () => true, tests: [['skips.test.js', /bucket/]] },
  { text: 'etcd is not available', holds: () => false, tests: ['skips.test.js'] },
]);

/** Runs vitest on files with these contents, and returns the lines of the summary. */
async function summaryOfFiles(name: string, sources: Record<string, string>): Promise<string[]> {
  const files = Object.keys(sources);
  for (const [file, source] of Object.entries(sources)) writeFileSync(join(folder, file), source);
  const report = join(folder, `${name}.json`);
  const vitest = join(root, 'node_modules', '.bin', 'vitest');
  const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  const exit = await runProcess({
    command: [vitest, 'run', '--globals', '--maxWorkers=1', ...reporters, ...files],
    cwd: folder,
    env: process.env,
    log: join(folder, `${name}.log`),
  });
  const json = readFileSync(report, 'utf8');
  const outcome = outcomeOfTests({ name, root: folder, files, exit, json, explainSkip });
  return summaryOf([outcome]).trimEnd().split('\n');
}

function runScript(script: string, limitSeconds = 120): ReturnType<typeof runProcess> {
  const command = [process.execPath, '-e', script];
  const log = join(folder, 'script.log');
  return runProcess({ command, cwd: folder, env: process.env, log, limitSeconds });
}

describe('the summary', () => {
  it('names failed tests, files that do not load, failed hooks and unexpected skips', async () => {
    const lines = await summaryOfFiles('mixed', {
      'fails.test.js': `it('adds', () => {}); it('divides', () => { throw new Error('by zero'); });`,
      'broken.test.js': `import './absent.js';`,
      'hook.test.js': `beforeAll(() => { throw new Error('no server'); }); it('calls', () => {});`,
      'skips.test.js': `it.skipIf(true)('uses a bucket', () => {}); it.skipIf(true)('compares', () => {});`,
    });
    expect(lines).toEqual(expect.arrayContaining(['  Error: by zero', '  no server']));
    expect(lines.slice(-6)).toEqual([
      'skipped 1: moto is not available',
      'FAIL fails.test.js: divides',
      'FAIL broken.test.js',
      'FAIL hook.test.js',
      'FAIL skips.test.js: compares: skipped without a reason in scripts/test/skips.mjs',
      '1 passed, 4 failed',
    ]);
  });

  it('fails a run whose name pattern selects no test', () => {
    const failuresOf = (status: string): string[] => {
      const file = {
        name: '/a.test.ts',
        status: 'passed',
        assertionResults: [{ status, fullName: 'adds' }],
      };
      return outcomeOfTests({
        name: 'lease',
        root: '/',
        files: ['a.test.ts'],
        exit: { problem: undefined, output: '' },
        json: JSON.stringify({ testResults: [file] }),
        explainSkip: () => 'not selected',
        isFiltered: true,
      }).failures.map(({ name }) => name);
    };
    expect(failuresOf('passed')).toEqual([]);
    expect(failuresOf('skipped')).toEqual([
      'lease: the arguments selected no test that can run here',
    ]);
  });

  it('counts an unhandled rejection, although every test passed', async () => {
    const lines = await summaryOfFiles('rejects', {
      'rejects.test.js': `it('passes', async () => { Promise.reject(new Error('nobody caught this')); await new Promise(setImmediate); });`,
    });
    expect(lines.join('\n')).toContain('nobody caught this');
    expect(lines.slice(-2)).toEqual([
      'FAIL rejects: the test process exited with code 1',
      '1 passed, 1 failed',
    ]);
  });

  it('names the file whose worker crashed', async () => {
    const lines = await summaryOfFiles('crash', {
      'crash.test.js': `it('crashes', () => { process.kill(process.pid, 'SIGKILL'); });`,
    });
    expect(lines).toContainEqual(expect.stringMatching(/^FAIL crash\.test\.js/));
    expect(lines.at(-1)).toMatch(/^0 passed, [1-9] failed$/);
  });

  it('counts a process that hangs, and the files that it did not report', async () => {
    const exit = await runScript('setInterval(() => {}, 1000)', 0.01);
    const run = { name: 'hangs', root: folder, files: ['a.test.js'], exit, explainSkip };
    expect(summaryOf([outcomeOfTests({ ...run, json: '{"testRes' })]).split('\n')).toEqual([
      'FAIL a.test.js: left no result',
      'FAIL hangs: the test process timed out after 0.01 s',
      '0 passed, 2 failed',
      '',
    ]);
  });

  it('lists a check that could not run as skipped, not as passed', async () => {
    const exit = await runScript('console.log("skipped: apt-get is not available")');
    expect(summaryOf([outcomeOfCheck('archive', exit)])).toBe(
      'skipped 1: apt-get is not available\n0 passed, 0 failed\n',
    );
  });

  it('reports a check in the background, which runs at the lowest priority', async () => {
    const exit = await runProcess({
      command: [process.execPath, '-e', 'console.log(os.getPriority()); process.exitCode = 3'],
      cwd: folder,
      env: process.env,
      log: join(folder, 'background.log'),
      isBackground: true,
    });
    expect(exit.problem).toBe('exited with code 3');
    expect(exit.output).toContain('19');
  });

  it('names each failed check, after the end of its output', async () => {
    const absent = { command: [join(folder, 'absent')], cwd: folder, env: {} };
    const outcomes = [
      outcomeOfCheck('format', await runScript('')),
      outcomeOfCheck('lint', await runScript('console.error("a.ts: unused"); process.exit(1)')),
      outcomeOfCheck('types', await runProcess(absent)),
    ];
    expect(summaryOf(outcomes).split('\n')).toEqual([
      '--- lint: exited with code 1',
      '  a.ts: unused',
      'FAIL lint: exited with code 1',
      expect.stringMatching(/^FAIL types: could not start: .*ENOENT/),
      '1 passed, 2 failed',
      '',
    ]);
  });
});
