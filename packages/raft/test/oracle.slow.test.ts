/** Replays our own scenarios, and those of etcd-io/raft where $ORACLE names their folder. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { replayScript } from '../src/testing/replay.js';

const oracle = process.env['ORACLE'] ?? '';
const own = fileURLToPath(new URL('../testdata', import.meta.url));

function replayFolder(folder: string): void {
  for (const file of readdirSync(folder).filter((name) => name.endsWith('.txt'))) {
    it(file, () => {
      const { grade, differences } = replayScript(readFileSync(join(folder, file), 'utf8'));
      const [first] = differences;
      expect(first?.actual ?? '').toBe(first?.directive.expected ?? '');
      expect(grade).toBe('strict');
    });
  }
}

describe('our own scenarios', () => {
  for (const folder of readdirSync(own)) {
    describe(folder, () => {
      replayFolder(join(own, folder));
    });
  }
});

describe('scenarios of etcd-io/raft', () => {
  for (const folder of ['quorum', 'confchange', 'interaction']) {
    if (existsSync(oracle)) {
      describe(folder, () => {
        replayFolder(join(oracle, folder));
      });
    } else {
      // The tests are named after the files, so one skipped test stands for the whole folder.
      it(folder, (context) => {
        context.skip("the scenario folder of etcd's Raft (ORACLE) is not available");
      });
    }
  }
});
