/** Goal: neither old members nor a staging cluster hide a cluster's own history. Method: examples. */
import type { BackupHistory } from '@kv/backup';
import { expect, it } from 'vitest';
import { newestHistory, ownHistory } from './newest-history.js';
import { asBackupHistory } from './testing/cluster-backups.js';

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

const written = (
  id: string,
  cluster: string,
  fromMs: number,
  untilMs: number,
  parent?: string,
): BackupHistory =>
  asBackupHistory({ id, cluster, fromMs, untilMs, parent, site: '', revision: 1 });
const shared = [written('p', 'prod', 0, 50), written('s', 'staging', 20, 90, 'p')];

it("takes the folder's own history, although its staging copy has written later", () => {
  for (const isNamed of [false, true]) expect(ownHistory(shared, ['prod'], isNamed).id).toBe('p');
  expect(ownHistory(shared, ['staging'], false).id).toBe('s');
});

it("takes another cluster's history only from a named backup, and never guesses", () => {
  const successive = [written('a', 'old', 0, 10), written('b', 'new', 20, 30, 'a')];
  expect(() => ownHistory(successive, ['other'], false)).toThrow('no history of this');
  expect(ownHistory(successive, ['other'], true).id).toBe('b');
  expect(() => ownHistory(shared, ['other'], true)).toThrow('side by side');
  const twins = [written('a', 'prod', 0, 50), written('b', 'prod', 20, 90)];
  expect(() => ownHistory(twins, ['prod'], false)).toThrow('side by side');
});
