/** The configuration that every package shares. `scripts/test/main.mjs` builds the workspace, chooses the files, and starts vitest. */
import { randomInt } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

/** Matches the source of a test that replaces a part of its process, or measures the whole process. */
const NEEDS_OWN_PROCESS =
  /\bvi\.(mock|stub|resetModules|useFakeTimers)|setFlagsFromString|memoryUsage|getActiveResourcesInfo/;

const files = globSync('**/*.test.ts', { exclude: ['**/node_modules', '**/dist'] });
const alone = files.filter((file) => NEEDS_OWN_PROCESS.test(readFileSync(file, 'utf8')));
const together = files.filter((file) => !alone.includes(file));

/** The seed of randomized tests that have none of their own. It is fixed, so that a commit gives the same result twice. Long runs explore. */
const isLong = !['', '0'].includes(process.env['KV_LONG'] ?? '');
const seed = process.env['KV_RUN_SEED'] ?? String(isLong ? randomInt(1, 1e6) : 271_828);
if (isLong) console.log(`KV_RUN_SEED=${seed}`);

export default defineConfig({
  test: {
    projects: [
      {
        extends: true,
        test: {
          name: 'together',
          include: together,
          // A new process for each of several hundred files would load and compile everything again.
          isolate: false,
          // Node loads the built packages itself. Vitest would transform them first, and the transformed code runs more slowly.
          // When both projects run, this list holds for both, and mocks of node:fs must reach the shared directory sync.
          server: {
            deps: {
              external: [/(?<!\/base)\/dist\/.*\.js$/, /\/base\/dist\/(?!files\.js).*\.js$/],
            },
          },
        },
      },
      { extends: true, test: { name: 'alone', include: alone } },
    ],
    // Most tests only need a daemon to send requests to. The tests of the warm-up turn it on themselves.
    env: { KV_WARM_UP: 'off', KV_RUN_SEED: seed },
    setupFiles: [join(import.meta.dirname, 'scripts/test/seed-properties.mjs')],
    reporters: ['default', 'json'],
    outputFile: { json: 'test-results/vitest.json' },
    // This applies to the run of one package. A run of the whole workspace starts several vitest processes with one worker each.
    maxWorkers: 2,
    // These limits only stop tests that hang. They are generous because the machine may be slow or busy.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    passWithNoTests: false,
  },
});
