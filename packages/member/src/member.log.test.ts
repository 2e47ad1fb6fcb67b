/**
 * Tests the log lines that operators' tools look for. Their messages and fields are those that etcd v3.7.1 logged for
 * the same requests.
 */
import type { LogFields, Logger } from '@kv/base';
import {
  CompactionRequest,
  DefragmentRequest,
  MemberAddRequest,
  MemberRemoveRequest,
  clusterService,
  kvService,
  maintenanceService,
} from '@kv/proto';
import { expect, it } from 'vitest';
import { MemoryMember, put } from './testing/index.js';

it('what happens to a cluster and its store is logged in the words of etcd', async () => {
  const lines = new Map<string, LogFields>();
  const logger: Logger = {
    enabled: () => true,
    log: (_level, message, fields = {}) => void lines.set(message, fields),
  };
  const config = { snapshotCount: 5, maxLearners: 1 };
  const m = await MemoryMember.open({ logger, config });
  const { clusterId, memberId: self } = m.member.view();
  const ids = { 'cluster-id': clusterId, 'local-member-id': self };
  const urls = ['http://127.0.0.1:1'];
  const added = await m.call(
    clusterService.memberAdd,
    MemberAddRequest.create({ peerURLs: urls, isLearner: true }),
  );
  const ID = added.member?.ID ?? 0n;
  await m.call(clusterService.memberRemove, MemberRemoveRequest.create({ ID }));
  for (let n = 0; n < 10; n++) await m.call(kvService.put, put('a', String(n)));
  await m.clock.advance(5000);
  await m.call(kvService.put, put('a', 'last'));
  await m.call(kvService.compact, CompactionRequest.create({ revision: 5n }));
  await m.clock.advance(1000);
  await m.call(maintenanceService.defragment, DefragmentRequest.create());
  await m.stop();
  const fieldsOf = (message: string): LogFields | undefined => lines.get(message);
  expect(fieldsOf('setting up initial cluster version using v3 API')).toEqual({
    'cluster-version': '3.7',
  });
  expect(fieldsOf('set initial cluster version')).toEqual({ ...ids, 'cluster-version': '3.7' });
  expect(fieldsOf('added member')).toMatchObject({
    ...ids,
    'added-peer-id': ID,
    'added-peer-peer-urls': urls,
    'added-peer-is-learner': true,
  });
  expect(fieldsOf('removed member')).toMatchObject({ ...ids, 'removed-remote-peer-id': ID });
  expect(fieldsOf('triggering snapshot')).toMatchObject({ 'local-member-snapshot-count': 5 });
  expect(fieldsOf('saved snapshot to disk')).toHaveProperty('snapshot-index');
  expect(fieldsOf('finished scheduled compaction')).toMatchObject({
    'compact-revision': 5,
    'number-of-keys-compacted': 3,
    'current-db-size': expect.stringMatching(/^\d+(\.\d)? k?B$/) as string,
  });
  expect(fieldsOf('finished defragmenting directory')).toHaveProperty('took');
});
