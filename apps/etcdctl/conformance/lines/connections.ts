/** Members that do not answer, and global options that contradict each other. */
import type { Invocation } from '../runner.js';
import { call, TOOK } from './words.js';

const DEAD = ['--endpoints={dead}', '--command-timeout=300ms'] as const;

export const connections: readonly Invocation[] = [
  call('put foo bar'),
  call(`get foo ${DEAD.join(' ')}`, { bare: true }),
  call(`put foo bar ${DEAD.join(' ')}`, { bare: true }),
  call(`del foo ${DEAD.join(' ')} -w json`, { bare: true }),
  call(`member list ${DEAD.join(' ')}`, { bare: true }),
  call(`endpoint health ${DEAD.join(' ')}`, { bare: true }),
  call(`endpoint health ${DEAD.join(' ')} -w json`, { bare: true, masks: [TOOK] }),
  call(`endpoint status ${DEAD.join(' ')}`, { bare: true }),
  call(`endpoint status ${DEAD.join(' ')} -w json`, { bare: true }),
  call(`endpoint status ${DEAD.join(' ')} -w table`, { bare: true }),
  call(`endpoint hashkv ${DEAD.join(' ')}`, { bare: true }),
  call(`endpoint health --cluster ${DEAD.join(' ')}`, { bare: true }),
  call(`defrag ${DEAD.join(' ')}`, { bare: true, masks: [TOOK] }),
  call(`lease grant 10 ${DEAD.join(' ')}`, { bare: true }),
  call('get foo --endpoints=', { bare: true }),
  call('endpoint health --endpoints=', { bare: true }),
  call('get foo', { env: { ETCDCTL_ENDPOINTS: '{dead}' } }),
  call('get foo', { env: { ETCDCTL_ENDPOINTS: '' } }),
  call('get foo -w fields', { env: { ETCDCTL_WRITE_OUT: 'json' } }),
  call('get foo', { env: { ETCDCTL_WRITE_OUT: 'json' } }),
  call('get foo', { env: { ETCDCTL_HEX: 'maybe' } }),
  call('get foo', { env: { ETCDCTL_API: '3' } }),
  call('get foo --cert='),
  call('get foo --key='),
  call('get foo --cacert='),
  call('get foo --cert=/no/such/file --key=/no/such/file'),
  call('get foo --cert=/no/such/file'),
  call('get foo --auth-jwt-token x'),
];
