/** Goal: old members that write after a restore do not hide the restored cluster's history. Method: examples. */
import type { BackupHistory } from '@kv/backup';
import { expect, it } from 'vitest';
import { newestHistory } from './newest-history.js';

const history = (id: string, cluster: string, untilMs: number, parent?: string): BackupHistory =>
  ({
    id,
    cluster,
    untilMs,
    origin: { parent: parent && { id: parent } },
  }) as unknown as BackupHistory;

it('prefers the restored cluster to later writes of the old one', () => {
  const old = [history('a', 'old', 30), history('c', 'old', 40)];
  expect(newestHistory(old)?.id).toBe('c');
  expect(newestHistory([...old, history('b', 'new', 20, 'a')])?.id).toBe('b');
});
