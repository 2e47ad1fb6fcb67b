/**
 * Goal: in a mixed cluster, a member that has fallen behind the log catches up from a snapshot sent by a leader of the
 * other kind, and has the same data afterwards. Method: real daemons, each of which is stopped in turn. The test needs
 * etcd in `$REF`.
 */
import { afterAll, describe, expect, it } from 'vitest';
import { Cluster, reference } from '../old/cluster-process.js';

const TEST_MS = 300_000;
const SHORT_LOG = ['--snapshot-count=200', '--snapshot-catchup-entries=100'];

let cluster: Cluster | undefined;
afterAll(async () => {
  await cluster?.close();
});

describe.skipIf(reference === undefined)('between the kinds', () => {
  it('snapshots go both ways', { timeout: TEST_MS }, async () => {
    cluster = await Cluster.open([undefined, reference, undefined], SHORT_LOG);
    const [ours, theirs, other] = cluster.members;
    if (ours === undefined || theirs === undefined || other === undefined) throw new Error('three');

    await cluster.miss(theirs, ours, 'of ours');
    const sent = await ours.process.line('sent database snapshot');
    expect(sent['remote-peer-id']).toBe((await theirs.client.self()).id.toString(16));
    await cluster.expectAgreement();

    await cluster.miss(other, theirs, 'of etcd');
    await other.process.line('received and saved database snapshot');
    await cluster.expectAgreement();
    expect(await other.client.get('k7')).toBe('of etcd');
  });
});
