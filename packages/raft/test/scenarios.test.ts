/** Replays our own scenarios. They record every message and logged event, and need no other program. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe } from 'vitest';
import { replayFolder } from './support/scenarios.js';

const own = fileURLToPath(new URL('../testdata', import.meta.url));

describe('our own scenarios', () => {
  for (const folder of readdirSync(own)) {
    describe(folder, () => {
      replayFolder(join(own, folder));
    });
  }
});
