// The configuration of vitest, for the root and for every package. The name of a test file chooses its project (see docs/testing.md).
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';

export default defineConfig({ test: {
  projects: [{extends:true,test:{name:'all',include:['**/*.test.ts'],exclude:['**/node_modules','**/dist','.toolchain']}}],
  server: { deps: { external: [/(?<!\/base)\/dist\/.*\.js$/, /\/base\/dist\/(?!files\.js).*\.js$/] } },
  env: { KV_WARM_UP: 'off', KV_RUN_SEED: '271828' },
  setupFiles: [join(import.meta.dirname, 'scripts/test/seed-properties.mjs')],
  testTimeout: 120_000, hookTimeout: 120_000, expect: { poll: { timeout: 60_000 } } } });
