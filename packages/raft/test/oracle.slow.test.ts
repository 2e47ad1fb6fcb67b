/** Replays the scenarios of etcd-io/raft, where $ORACLE names their folder. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'vitest';
import { replayFolder } from './support/scenarios.js';

const oracle = process.env['ORACLE'] ?? '';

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
