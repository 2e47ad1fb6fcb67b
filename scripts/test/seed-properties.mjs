// Runs before each test file, and gives fast-check the seed that vitest.config.mjs has chosen. A property's own seed takes precedence.
import { configureGlobal } from 'fast-check';

configureGlobal({ seed: Number(process.env['KV_RUN_SEED']) });
