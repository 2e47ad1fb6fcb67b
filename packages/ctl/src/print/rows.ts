/** What several formats share: members and endpoints as rows of cells, identifiers in hex, escaped bytes, sizes. */
import { humanBytes as sizeText } from '@kv/base/sizes';
import { fromText, type ByteString } from '@kv/cli';
import type { MemberListResponse } from '@kv/proto/cluster';
import type { EndpointHashKV, EndpointHealth, EndpointStatus } from './printer.js';
import { withoutControls } from './words.js';

/** Lines of the simple format, and rows of tables. */
export interface Rows {
  readonly header: readonly string[];
  readonly rows: readonly (readonly ByteString[])[];
}

export function memberRows(answer: MemberListResponse): Rows {
  return {
    header: ['ID', 'Status', 'Name', 'Peer Addrs', 'Client Addrs', 'Is Learner'],
    rows: answer.members.map((member) => [
      hexId(member.ID),
      member.name === '' ? 'unstarted' : 'started',
      withoutControls(fromText(member.name)),
      withoutControls(fromText(member.peerURLs.join(','))),
      withoutControls(fromText(member.clientURLs.join(','))),
      String(member.isLearner),
    ]),
  };
}

export function healthRows(list: readonly EndpointHealth[]): Rows {
  return {
    header: ['endpoint', 'health', 'took', 'error'],
    rows: list.map(({ endpoint, health, took, error }) => [endpoint, String(health), took, error]),
  };
}

export function statusRows(list: readonly EndpointStatus[]): Rows {
  return {
    header: [
      'endpoint',
      'ID',
      'version',
      'storage version',
      'db size',
      'in use',
      'percentage not in use',
      'quota',
      'is leader',
      'is learner',
      'raft term',
      'raft index',
      'raft applied index',
      'errors',
      'downgrade target version',
      'downgrade enabled',
    ],
    rows: list.map(({ endpoint, status }) => [
      endpoint,
      hexId(status.header?.memberId ?? 0n),
      fromText(status.version),
      fromText(status.storageVersion),
      humanBytes(status.dbSize),
      humanBytes(status.dbSizeInUse),
      percentageNotInUse(status.dbSize, status.dbSizeInUse),
      humanBytes(status.dbSizeQuota),
      String(status.leader === (status.header?.memberId ?? 0n)),
      String(status.isLearner),
      String(status.raftTerm),
      String(status.raftIndex),
      String(status.raftAppliedIndex),
      fromText(status.errors.join(', ')),
      fromText(status.downgradeInfo?.targetVersion ?? ''),
      String(status.downgradeInfo?.enabled ?? false),
    ]),
  };
}

/** etcdctl crashes on an empty store (division by zero); nothing of nothing is unused. */
function percentageNotInUse(size: bigint, inUse: bigint): string {
  return size === 0n ? '0%' : `${100n - (inUse * 100n) / size}%`;
}

export function hashRows(list: readonly EndpointHashKV[]): Rows {
  return {
    header: ['endpoint', 'hash', 'hash_revision'],
    rows: list.map(({ endpoint, hashKV }) => [
      endpoint,
      String(hashKV.hash),
      String(hashKV.hashRevision),
    ]),
  };
}

/** `%x` of an identifier: 64 bits, unsigned. */
export function hexId(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16);
}

/** `%016x` of a lease, which Go takes as signed: a minus sign counts as one of the sixteen. */
export function leaseHex(id: bigint): string {
  const signed = BigInt.asIntN(64, id);
  return signed < 0n
    ? `-${(-signed).toString(16).padStart(15, '0')}`
    : signed.toString(16).padStart(16, '0');
}

/** `\x66\x6f\x6f`. */
export function hexBytes(bytes: Uint8Array): ByteString {
  let out = '';
  for (const byte of bytes) out += `\\x${byte.toString(16).padStart(2, '0')}`;
  return out;
}

const ALARM_NAMES: readonly string[] = ['NONE', 'NOSPACE', 'CORRUPT'];

/**
 * Returns the name of an alarm type. It does not import the generated enum, or every put would load the maintenance
 * messages.
 */
export function alarmName(alarm: number): string {
  return ALARM_NAMES[alarm] ?? String(alarm);
}

const EVENT_NAMES: readonly string[] = ['PUT', 'DELETE'];

export function eventName(type: number): string {
  return EVENT_NAMES[type] ?? String(type);
}

/** Formats a size from a response. etcdctl reads the signed field as an unsigned number. */
export function humanBytes(bytes: bigint): string {
  return sizeText(Number(BigInt.asUintN(64, bytes)));
}
