/** The time of `snapshot save` on a small store, from the start of the command until it has exited, and of a list of the same keys. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { BIN, succeed } from '@kv/harness';
import type { Comparison } from '../comparison.js';
import { runContest } from '../contenders.js';
import type { Contender } from '../contenders.js';
import { fillByTxns } from '../loader.js';
import type { Options } from '../options.js';
import type { Reference } from '../reference.js';
import { figure } from '../report.js';
import type { Side } from '../side.js';
import { timeList } from './store.js';

const KEYS = 50_000;
const COMMAND = { timeoutMs: 600_000 };

export interface SnapshotSetting {
  /** `keys` can only make the store smaller. */
  readonly options: Pick<Options, 'rounds' | 'baseline' | 'keys'>;
  readonly reference: Pick<Reference, 'etcd'>;
  /** Returns a side with an empty store that has not been started. */
  readonly open: (contender: Contender) => Side;
  readonly say: (line: string) => void;
}

export function compareSnapshots({
  options,
  reference,
  open,
  say,
}: SnapshotSetting): Promise<Comparison[]> {
  const { rounds, baseline } = options;
  const keys = Math.min(KEYS, options.keys);
  const toolOfEtcd = (name: string): string => join(dirname(reference.etcd), name);
  /** Returns the milliseconds, and rejects unless etcd's own tool finds every key in the file. */
  const save = async (side: Side, ctl: string): Promise<number> => {
    const folder = mkdtempSync(join(tmpdir(), 'kv-bench-'));
    try {
      const file = join(folder, 'snapshot.db');
      const startedMs = performance.now();
      await succeed(ctl, [`--endpoints=${side.url}`, 'snapshot', 'save', file], COMMAND);
      const ms = performance.now() - startedMs;
      const status = await succeed(
        toolOfEtcd('etcdutl'),
        ['snapshot', 'status', file, '-w', 'json'],
        COMMAND,
      );
      const found = Number(/"totalKey":(\d+)/.exec(status)?.[1]);
      if (found !== keys) throw new Error(`the snapshot has ${found} of ${keys} keys`);
      return ms;
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  };
  return runContest({
    section: `a snapshot of ${figure(keys)} keys of 32 B with 256 B`,
    rows: [
      ['firstMs', 'the first `etcdctl snapshot save`', 'ms'],
      ['secondMs', 'the second', 'ms'],
      ['ownToolMs', 'the third, by `kvctl` on our side', 'ms'],
      ['firstListMs', 'the first list, in one response', 'ms'],
      ['secondListMs', 'the second list', 'ms'],
      ['pagesMs', 'the third, in pages of 500', 'ms'],
    ],
    headline: 'firstMs',
    options: { rounds, baseline },
    say,
    measure: async (contender) => {
      await using side = open(contender);
      await side.start();
      await fillByTxns(side, 0, keys);
      const etcdctl = toolOfEtcd('etcdctl');
      return {
        firstMs: await save(side, etcdctl),
        secondMs: await save(side, etcdctl),
        ownToolMs: await save(side, contender === 'etcd' ? etcdctl : join(BIN, 'kvctl')),
        firstListMs: await timeList(side, keys, keys),
        secondListMs: await timeList(side, keys, keys),
        pagesMs: await timeList(side, keys, 500),
      };
    },
  });
}
