/**
 * Goal: the test commands run the right files in the right order, and CI cannot pass without proof of each promise. Method: give the plan
 * steps that record their calls and report invented results, and compare those calls with the repository.
 */
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { describe, expect, it } from 'vitest';
import { secondsOf } from '../../../scripts/test/durations.mjs';
import { planOf, type Steps } from '../../../scripts/test/plan.mjs';
import { quickFilesOf, workOf } from '../../../scripts/test/selection.mjs';
import { realSteps } from '../../../scripts/test/steps.mjs';
import type { Outcome } from '../../../scripts/test/summary.mjs';
import { files } from './documents.js';
import { root } from './workspace.js';

const TESTS = [...files].filter((path) => path.endsWith('.test.ts')).sort();
const PASSED: Outcome = { passed: 1, skips: [], failures: [] };
const pathOf = (absolute: string): string => relative(root, absolute).replaceAll('\\', '/');

interface Run {
  /** The start and the end of each step, in their order. */
  readonly events: string[];
  readonly files: string[];
  readonly notes: string[];
  readonly failures: Outcome['failures'];
}

/** Every test file passes, except those in `results`. The steps that run beside the tests take longer than all tests together. */
async function run(
  [command = '', ...args]: readonly string[],
  results: Readonly<Record<string, Partial<Outcome>>> = {},
  overrides: Partial<Steps> = {},
): Promise<Run> {
  const record: Omit<Run, 'failures'> = { events: [], files: [], notes: [] };
  async function step(name: string, paths: readonly string[], turns = 1): Promise<Outcome[]> {
    record.events.push(`start ${name}`);
    for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
    record.events.push(`end ${name}`);
    record.files.push(...paths.map(pathOf));
    return paths.map(pathOf).map((path) => ({ ...PASSED, path, ...results[path] }));
  }
  const outcomes = await planOf(command, args, {
    signal: new AbortController().signal,
    note: (line) => record.notes.push(line),
    quickTests: (dirs) => step('quick', dirs.flatMap(quickFilesOf)),
    simulations: (paths) => step('simulations', paths),
    vitest: (paths) => step('processes', paths),
    checks: (_names, isBackground) => (isBackground ? step('static', [], 10) : step('checks', [])),
    script: () => step('prepare', [], 20),
    findEtcd: () => step('etcd', []),
    affectedPackages: () => [],
    ...overrides,
  })();
  return { ...record, failures: outcomes.flatMap(({ failures }) => failures) };
}

describe('a run of CI', () => {
  const CI = ['verify', '.ci/prepare'];
  const LOCK_TEST = 'packages/client/test/recipes/lock.slow.test.ts';

  it('has every file outside the release tier once, and prints the time of each phase', async () => {
    const { files: ran, failures, notes } = await run(CI);
    expect(ran.sort()).toEqual(TESTS.filter((path) => !path.endsWith('.release.test.ts')));
    expect(failures).toEqual([]);
    expect(notes.filter((line) => / took \d+ s\.$/.test(line))).toHaveLength(6);
  });

  it('starts real clusters only after everything that computes has finished', async () => {
    expect((await run(CI)).events).toEqual([
      ...['start quick', 'start static', 'start prepare', 'end quick'],
      ...['start checks', 'end checks', 'start simulations', 'end simulations'],
      ...['end static', 'end prepare', 'start etcd', 'end etcd'],
      ...['start processes', 'end processes'],
    ]);
  });

  it.each([
    [{ passed: 0, skips: ['it is Monday'] }, 'skipped a test, because it is Monday'],
    [{ skips: ['it is Monday'] }, 'skipped a test, because it is Monday'],
    [{ passed: 0 }, 'has no test'],
    [{ path: 'another.test.ts' }, 'did not run'],
    [{ failures: [{ name: 'a test', detail: '' }] }, 'failed'],
  ])('fails if the only file of a promise ends with %j', async (result, problem) => {
    expect((await run(CI, { [LOCK_TEST]: result })).failures.at(-1)).toEqual({
      name: 'the promise "fenced" has no test that passed',
      detail: `${LOCK_TEST} ${problem}`,
    });
  });

  it('passes if a promise has another file that passed', async () => {
    const skipped = { passed: 0, skips: ['it is Monday'] };
    expect((await run(CI, { 'tests/chaos/chaos.slow.test.ts': skipped })).failures).toEqual([]);
  });

  it('fails without etcd, and still runs the other tests', async () => {
    // The quick tier never sees etcd, so the real step finds none.
    const { findEtcd } = realSteps(new AbortController().signal);
    const { failures, events } = await run(CI, {}, { findEtcd });
    expect(failures.map(({ name }) => name)).toEqual([
      'the comparisons with etcd: etcd 3.7.1 is not available',
      'the comparisons with etcd: etcd 3.5.17 is not available',
    ]);
    expect(events).toContain('end processes');
  });

  it('begins no further tests once it is stopped', async () => {
    const stop = new AbortController();
    const quickTests = (): Promise<Outcome[]> => {
      stop.abort();
      return Promise.resolve([]);
    };
    expect((await run(CI, {}, { signal: stop.signal, quickTests })).files).toEqual([]);
  });
});

it('the simulations start no member and need no other program', () => {
  const { simulations } = workOf(['slow', 'release']);
  expect(simulations.map(pathOf)).toContain('tests/simulator/src/simulation.slow.test.ts');
  const REAL =
    /\bneed\.(available|etcd|programs|release)\(|import \{[^}]*\b(Cluster|Member|DAEMON|DaemonProcess)\b[^}]*\} from '@kv\/harness'/;
  expect(simulations.filter((path) => REAL.test(readFileSync(path, 'utf8')))).toEqual([]);
});

describe('the parts of test:all', () => {
  const PARTS = 8;
  const numbers = Array.from({ length: PARTS }, (_, at) => at + 1);

  it('have every file once', async () => {
    const parts = await Promise.all(numbers.map((at) => run(['all', `--shard=${at}/${PARTS}`])));
    expect(parts.flatMap((part) => part.files).sort()).toEqual(TESTS);
  });

  it.each(numbers)('fit into 45 minutes by their recorded durations: %i', (number) => {
    const part = workOf(['quick', 'slow', 'release'], { shard: [number, PARTS] });
    // A phase ends at the latest when its longest file has run after an equal share of the others.
    const bound = (paths: readonly string[], workers: number): number => {
      const seconds = paths.map((path) => secondsOf(path));
      const longest = Math.max(0, ...seconds);
      return longest + (seconds.reduce((sum, each) => sum + each, 0) - longest) / workers;
    };
    const quick = bound(part.packages.flatMap(quickFilesOf), 3);
    expect(quick + bound(part.simulations, 2) + bound(part.processes, 3)).toBeLessThan(45 * 60);
  });

  it.each(['0/3', '4/3', '2', 'a/b', '1/99999999999'])('do not include %s', (shard) => {
    expect(() => planOf('all', [`--shard=${shard}`], {} as Steps)).toThrow('names no part');
  });

  it.each(['--shard 1/8', 'lease --shard=9/8'])('are not left to vitest in `%s`', (line) => {
    expect(() => planOf('all', line.split(' '), {} as Steps)).toThrow('names no part');
  });
});

describe('--affected', () => {
  it('runs the tier of the packages that turbo names', async () => {
    const affectedPackages = (): string[] => ['packages/wal'];
    const { files: ran } = await run(['slow', '--affected'], {}, { affectedPackages });
    expect(ran.sort()).toEqual(TESTS.filter((path) => /^packages\/wal\/.*\.slow\./.test(path)));
  });

  it('fails with the message of turbo if that cannot compare', async () => {
    const affectedPackages = (): never => {
      throw new Error('unknown revision');
    };
    expect((await run(['quick', '--affected'], {}, { affectedPackages })).failures).toEqual([
      { name: 'turbo: cannot list the affected packages', detail: 'unknown revision' },
    ]);
  });

  it('starts nothing if no package is affected', async () => {
    const { events, notes } = await run(['all', '--affected']);
    expect({ events, notes }).toEqual({ events: [], notes: ['Affected packages: none'] });
  });
});
