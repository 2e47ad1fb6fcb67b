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

it('counts the old cluster again from a later restore with its ID', () => {
  const restoredAt = (timeMs: number): BackupHistory =>
    Object.assign(history('c', 'old', 50), { origin: { cause: 'restore' }, files: [{ timeMs }] });
  const before = [history('a', 'old', 90), history('b', 'new', 20, 'a')];
  expect(newestHistory([...before, restoredAt(10)])?.id).toBe('b');
  expect(newestHistory([...before, restoredAt(30)])?.id).toBe('c');
  const forks = [history('e', 'old', 70, 'd'), history('d', 'old', 60, 'c')];
  expect(newestHistory([...before, ...forks, restoredAt(30)])?.id).toBe('e');
});
