/**
 * Tests that each caller may do exactly what etcd 3.7.1 allows it to do, and is otherwise refused with the same code
 * and text. Every API method is called by every kind of caller, on clusters of one and of three members.
 *
 * The golden file holds etcd's responses, so the test needs no etcd. If etcd is installed, it is checked against the
 * file too, and `UPDATE_TESTDATA=1` rewrites the file.
 *
 * Promise: private
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { Cluster, etcdPath, need, needs } from '@kv/harness';
import { methodsByPath } from '@kv/proto';
import { describe, expect, test } from 'vitest';
import { head, lineOf } from './access/golden.js';
import { Matrix } from './access/matrix.js';
import { rows, type Row } from './access/requests.js';
import { answerToRunningWatch } from './access/running-watch.js';
import { addSites } from './access/sites.js';

const goldenFile = new URL('access/etcd-3.7.1.txt', import.meta.url);

/**
 * An intended difference from etcd: our member cancels a running watch when its user loses the permission to read
 * the keys.
 */
const afterLostPermission = {
  etcd: '1 event',
  ours: 'canceled: rpc error: code = PermissionDenied desc = etcdserver: permission denied',
};

/** The other intended difference: a request of the lease that already holds a lock or leads an election writes its key again. */
const REPEATED_REQUEST = /^.*(?= {2}v3\w+\.(Lock\/Lock|Election\/Campaign)$)/gm;
const withRewrittenKeys = (answers: string): string =>
  answers.replace(REPEATED_REQUEST, (marks) => marks.replaceAll('.', '+'));

const FLAGS = [
  '--auth-token-ttl=1',
  '--bcrypt-cost=4',
  // With the strict reconfiguration check, the response to a membership change would depend on how long the members
  // have been connected.
  '--strict-reconfig-check=false',
  // Use a long timeout, so that a busy machine does not cause an election, which would change the responses.
  '--election-timeout=5000',
  '--unsafe-no-fsync',
];

async function answersOf(
  count: number,
  requests: readonly Row[],
  program?: string,
): Promise<string> {
  await using cluster = await Cluster.create({ members: count, program, args: FLAGS });
  using connections = new DisposableStack();
  const sites = (await addSites(cluster)).map((site) => connections.use(site));
  await cluster.start();
  const matrix = await Matrix.open(sites);
  const watch = await answerToRunningWatch(sites);
  const lines = [head, `a running watch whose user may no longer read: ${watch}\n`];
  for (const row of requests) lines.push(lineOf(row, await matrix.answersTo(row)));
  return lines.join('');
}

const golden = (): string => readFileSync(goldenFile, 'utf8');

test('every method of the API is called', () => {
  const called = new Set(rows.map(({ method }) => method.path));
  expect([...methodsByPath.keys()].filter((path) => !called.has(path))).toEqual([]);
});

describe.each([1, 3])('members: %i', { timeout: 240_000 }, (count) => {
  test('our daemon answers as recorded', async () => {
    const ours = await answersOf(count, rows);
    const { etcd, ours: meant } = afterLostPermission;
    expect(ours).toContain(meant);
    expect(ours.replace(meant, etcd)).toBe(withRewrittenKeys(golden()));
  });

  test('etcd answers as recorded', needs(need.etcd()), async () => {
    const theirs = await answersOf(count, rows, etcdPath());
    if (count === 1 && process.env['UPDATE_TESTDATA'] === '1') writeFileSync(goldenFile, theirs);
    expect(theirs).toBe(golden());
  });
});
