import { mergeConfig } from 'vitest/config';
import config from '../vitest.config.mjs';

// These folders are packages of their own, and run their tests themselves.
export default mergeConfig(config, {
  test: { exclude: ['harness/**', 'simulator/**', 'tidy/**'] },
});
