import { globSync, readFileSync } from 'node:fs';
import { defineConfig } from 'vitest/config';

/** What a test says that replaces a part of its process, or measures all of it. */
const needsOwnProcess =
  /\bvi\.(mock|stub|resetModules|useFakeTimers)|setFlagsFromString|memoryUsage|getActiveResourcesInfo/;

const files = globSync('**/*.test.ts', { exclude: ['**/node_modules', '**/dist'] });
const alone = files.filter((file) => needsOwnProcess.test(readFileSync(file, 'utf8')));
const together = files.filter((file) => !alone.includes(file));

/** Shared by every package: `vitest run --root . --config ../../vitest.config.ts`. */
export default defineConfig({
  test: {
    // A new process loads and compiles everything again: a second for each of several hundred files.
    projects: [
      { extends: true, test: { name: 'together', include: together, isolate: false } },
      { extends: true, test: { name: 'alone', include: alone } },
    ],
    // For daemons that are only there to be called: the daemon's own tests say for each whether it warms up.
    env: { KV_WARM_UP: 'off' },
    reporters: ['default', 'json'],
    outputFile: { json: 'test-results/vitest.json' },
    // Tests with processes wait more than they compute: one file for each core would leave half of the machine idle.
    maxWorkers: 2,
    // Limits end what hangs. They say nothing about speed: the machine may be slow, and busy with other packages.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    passWithNoTests: false,
  },
});
