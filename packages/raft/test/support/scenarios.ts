/** Turns a folder of scenarios into tests. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { replayScript } from '../../src/testing/replay.js';

/** Declares one test for each script in the folder, which compares the output with the recorded one. */
export function replayFolder(folder: string): void {
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.txt'))) {
    it(file, () => {
      const { grade, differences } = replayScript(readFileSync(join(folder, file), 'utf8'));
      const [first] = differences;
      expect(first?.actual ?? '').toBe(first?.directive.expected ?? '');
      expect(grade).toBe('strict');
    });
  }
}
