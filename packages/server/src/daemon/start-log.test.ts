/** The line that lists the configuration has the fields of etcd 3.7.1, in its order, with its defaults. */
import { parseConfig } from '../config/parse-config.js';
import { expect, it } from 'vitest';
import { describeStart } from './start-log.js';

const fieldsOfEtcd = [
  'etcd-version git-sha go-version go-os go-arch max-cpu-set max-cpu-available member-initialized',
  'name data-dir wal-dir wal-dir-dedicated member-dir force-new-cluster heartbeat-interval',
  'election-timeout initial-election-tick-advance snapshot-count max-wals max-snapshots',
  'snapshot-catchup-entries initial-advertise-peer-urls listen-peer-urls advertise-client-urls',
  'listen-client-urls listen-metrics-urls local-address cors host-whitelist initial-cluster',
  'initial-cluster-state initial-cluster-token quota-backend-bytes max-request-bytes',
  'max-concurrent-streams pre-vote feature-gates initial-corrupt-check corrupt-check-time-interval',
  'compact-check-time-interval auto-compaction-mode auto-compaction-retention',
  'auto-compaction-interval discovery-token discovery-endpoints discovery-dial-timeout',
  'discovery-request-timeout discovery-keepalive-time discovery-keepalive-timeout',
  'discovery-insecure-transport discovery-insecure-skip-tls-verify discovery-cert discovery-key',
  'discovery-cacert discovery-user downgrade-check-interval max-learners v2-deprecation',
]
  .join(' ')
  .split(' ');

it('the effective configuration has the fields of etcd', () => {
  const found = parseConfig(['--name=m', '--corrupt-check-time=90s'], {}, () => ({ error: '' }));
  if (found.type !== 'run') throw new Error(found.type);
  const state = { initialized: false, hasLog: false };
  const fields = describeStart(found.member, found.daemon, state);
  expect(Object.keys(fields)).toEqual(fieldsOfEtcd);
  expect(fields).toMatchObject({
    'auto-compaction-mode': 'periodic',
    'auto-compaction-retention': '0s',
    'compact-check-time-interval': '1m0s',
    'corrupt-check-time-interval': '1m30s',
    'member-dir': 'm.etcd/member',
    'discovery-keepalive-timeout': '6s',
  });
});
