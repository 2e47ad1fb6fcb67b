/** Goal: a search reports every failure and goes on, and always prints its summary. Method: a worker that fails as its arguments say. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { defects } from '../../index.js';
import { afterAll, expect, test } from 'vitest';
import { MODES, simulatorCommand, type Options } from '../options.js';
import { campaigns } from './campaigns.js';
import { search, type SearchSettings } from './search.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-search-'));
const script = join(folder, 'worker.mjs');
writeFileSync(
  script,
  `process.on('message', ({ args: [action], seed }) => {
    if (action === 'hang') for (;;);
    if (action === 'crash') throw new Error('out of order');
    const failure = action === 'fail' ? { kind: 'correctness', message: 'a stale read' } : undefined;
    process.send({ failure, cpuMs: 1000, counts: { kills: seed % 2, floods: 0 } });
  });`,
);
afterAll(() => {
  rmSync(folder, { recursive: true });
});

async function searchWith(
  actions: readonly string[],
  settings: Partial<SearchSettings> = {},
): Promise<{ readonly code: number; readonly text: string }> {
  let text = '';
  const code = await search({
    campaigns: [{ name: 'toy', simulator: 'toys', weight: 1, variants: actions.map((a) => [a]) }],
    script,
    firstSeed: 10,
    count: actions.length,
    durationMs: Infinity,
    jobs: 1,
    signal: new AbortController().signal,
    ...settings,
    print: (line) => {
      text += `${line}\n`;
      settings.print?.(line);
    },
  });
  return { code, text };
}

test('the summary has the seeds, the CPU time, and what no seed has reached', async () => {
  const { code, text } = await searchWith(['pass'], { count: 4, jobs: 2 });
  expect(text).toMatch(/^toy +4 +0 +4$/m);
  expect(text).toContain('never reached in toys: floods\n');
  expect(text).toMatch(/^4 seeds, 0 failed, in \d+ s with 4 s of CPU time$/m);
  expect(code).toBe(0);
});

test('a violation and a crash are each printed with their command, and the search goes on', async () => {
  const { code, text } = await searchWith(['fail', 'crash', 'pass'], { count: 4 });
  expect(text).toContain(
    'toy: seed 10 fails: a stale read\nagain: npm run sim -- fail --seed=10\n',
  );
  expect(text).toMatch(/exit code 1\n[^]*out of order[^]*again: npm run sim -- crash --seed=10\n/);
  expect(text).toContain('again: npm run sim -- fail --seed=11\n');
  expect(text).toContain('4 seeds, 3 failed');
  expect(code).toBe(1);
});

test('a seed that hangs is a failure, and the search goes on', async () => {
  const { code, text } = await searchWith(['hang'], { count: 2, seedTimeoutMs: 200 });
  expect(text).toContain('did not end within 0.2 s\nagain: npm run sim -- hang --seed=11\n');
  expect(code).toBe(2);
});

test('an interrupt abandons the running seed, and prints the summary', async () => {
  const interrupt = new AbortController();
  const result = searchWith(['hang'], { signal: interrupt.signal });
  interrupt.abort();
  const { code, text } = await result;
  expect(text).toMatch(/The search was interrupted\.\n[^]*\n0 seeds, 0 failed/);
  expect(code).toBe(130);
});

test('no seed begins once the time is over', async () => {
  const { text } = await searchWith(['pass'], { count: Infinity, durationMs: 0 });
  expect(text).toContain('0 seeds, 0 failed');
});

test('the campaigns cover every mode, and the profile of every planted defect', () => {
  const all = campaigns
    .flatMap(({ variants }) => variants)
    .map((args) => simulatorCommand().exitOverride().parse(args, { from: 'user' }).opts<Options>());
  expect(MODES.filter((mode) => !all.some((options) => options[mode]))).toEqual([]);
  const searched = defects.filter((defect) => all.some(({ profile }) => profile === defect));
  for (const { name, overrides } of defects) {
    expect(
      searched.map((defect) => defect.overrides),
      name,
    ).toContainEqual(overrides);
  }
});
