/**
 * Goal: in a mixed cluster, a member that has fallen behind the log catches up from a snapshot sent by a leader of the
 * other kind, and has the same data afterwards. Method: real daemons, each of which is stopped in turn. The test needs
 * etcd in `$REF`.
 */
import { Cluster, etcdPath, need, needs } from '@kv/harness';
import { afterAll, describe, expect, it } from 'vitest';
import { fallBehind } from './fall-behind.js';

const TEST_MS = 300_000;
const SHORT_LOG = ['--snapshot-count=200', '--snapshot-catchup-entries=100'];

let cluster: Cluster | undefined;
afterAll(async () => {
  await cluster?.close();
});

describe('between the kinds', needs(need.etcd()), () => {
  it('snapshots go both ways', { timeout: TEST_MS }, async () => {
    cluster = await Cluster.start({ members: [{}, { program: etcdPath() }, {}], args: SHORT_LOG });
    const [ours, theirs, other] = cluster.three;

    await fallBehind(cluster, theirs, ours, 'of ours');
    const sent = await ours.process.line('sent database snapshot');
    expect(sent['remote-peer-id']).toBe((await theirs.client.memberId()).toString(16));
    await cluster.expectAgreement();

    await fallBehind(cluster, other, theirs, 'of etcd');
    await other.process.line('received and saved database snapshot');
    await cluster.expectAgreement();
    expect(await other.client.get('k7')).toBe('of etcd');
  });
});
