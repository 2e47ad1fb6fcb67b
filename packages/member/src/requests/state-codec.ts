/**
 * Encodes and decodes the requests for compaction, leases, alarms and cluster settings. They are less frequent than
 * key-value requests, so the generated protobuf code is fast enough.
 */
import { counterFromInt64, int64FromCounter } from '@kv/base';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType as WireAlarmType,
  CompactionRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
} from '@kv/proto';
import {
  ClusterMemberAttrSetRequest,
  ClusterVersionSetRequest,
  DowngradeInfoSetRequest,
  LeaseCheckpointRequest,
} from '@kv/proto/internal';
import type { LeaseId } from '@kv/lease';
import type { MemberId } from '../ports/ids.js';
import type {
  AlarmCommand,
  StoredAlarmType,
  ClusterVersionSetCommand,
  CompactCommand,
  DowngradeSetCommand,
  LeaseCheckpointCommand,
  LeaseGrantCommand,
  LeaseRevokeCommand,
  MemberAttributesSetCommand,
} from './command.js';
import { decodeIdentityField } from './identity-codec.js';

export function decodeCompact(bytes: Uint8Array): CompactCommand {
  const request = CompactionRequest.decode(bytes);
  return {
    type: 'compact',
    revision: counterFromInt64(request.revision),
    physical: request.physical,
  };
}

export function decodeLeaseGrant(bytes: Uint8Array): LeaseGrantCommand {
  const request = LeaseGrantRequest.decode(bytes);
  return {
    type: 'leaseGrant',
    id: request.ID as LeaseId,
    ttlSeconds: counterFromInt64(request.TTL),
  };
}

export function decodeLeaseRevoke(bytes: Uint8Array): LeaseRevokeCommand {
  return { type: 'leaseRevoke', id: LeaseRevokeRequest.decode(bytes).ID as LeaseId };
}

export function decodeLeaseCheckpoint(bytes: Uint8Array): LeaseCheckpointCommand {
  const { checkpoints } = LeaseCheckpointRequest.decode(bytes);
  return {
    type: 'leaseCheckpoint',
    checkpoints: checkpoints.map((checkpoint) => ({
      id: checkpoint.ID as LeaseId,
      remainingTtlSeconds: counterFromInt64(checkpoint.remainingTTL),
    })),
  };
}

const ALARM_ACTIONS: ReadonlyMap<number, AlarmCommand['action']> = new Map([
  [AlarmRequest_AlarmAction.GET, 'get'],
  [AlarmRequest_AlarmAction.ACTIVATE, 'activate'],
  [AlarmRequest_AlarmAction.DEACTIVATE, 'deactivate'],
]);

const ALARM_TYPES: ReadonlyMap<number, StoredAlarmType | 'none'> = new Map([
  [WireAlarmType.NONE, 'none'],
  [WireAlarmType.NOSPACE, 'nospace'],
  [WireAlarmType.CORRUPT, 'corrupt'],
]);

/** Converts an alarm type to its protobuf enum value. */
export function wireAlarmOf(type: StoredAlarmType): WireAlarmType {
  if (typeof type === 'number') return type;
  return type === 'nospace' ? WireAlarmType.NOSPACE : WireAlarmType.CORRUPT;
}

/** Converts a protobuf enum value to an alarm type. An unknown value is kept as a number. */
export function alarmOfWire(type: number): StoredAlarmType | 'none' {
  return ALARM_TYPES.get(type) ?? type;
}

/**
 * Decodes an AlarmRequest. An unknown action becomes a command without effect; the service rejects such a request
 * before proposing it.
 */
export function decodeAlarm(bytes: Uint8Array): AlarmCommand {
  const request = AlarmRequest.decode(bytes);
  const action = ALARM_ACTIONS.get(request.action);
  return {
    type: 'alarm',
    action: action ?? 'ignored',
    memberId: request.memberID as MemberId,
    alarm: alarmOfWire(request.alarm),
  };
}

export function decodeClusterVersionSet(bytes: Uint8Array): ClusterVersionSetCommand {
  return { type: 'clusterVersionSet', version: ClusterVersionSetRequest.decode(bytes).ver };
}

export function decodeMemberAttributesSet(bytes: Uint8Array): MemberAttributesSetCommand {
  const request = ClusterMemberAttrSetRequest.decode(bytes);
  const identity = decodeIdentityField(bytes);
  return {
    type: 'memberAttributesSet',
    memberId: request.memberID as MemberId,
    name: request.memberAttributes?.name ?? '',
    clientUrls: request.memberAttributes?.clientUrls ?? [],
    ...(identity !== undefined && { identity }),
  };
}

export function decodeDowngradeSet(bytes: Uint8Array): DowngradeSetCommand {
  const request = DowngradeInfoSetRequest.decode(bytes);
  return { type: 'downgradeSet', enabled: request.enabled, targetVersion: request.ver };
}

// The following functions encode the requests that the member proposes on its own behalf.

export function encodeCompact(revision: number): Uint8Array {
  return CompactionRequest.encode(
    CompactionRequest.create({ revision: int64FromCounter(revision) }),
  ).finish();
}

export function encodeLeaseGrant(id: LeaseId, ttlSeconds: number): Uint8Array {
  return LeaseGrantRequest.encode({ ID: id, TTL: int64FromCounter(ttlSeconds) }).finish();
}

export function encodeLeaseRevoke(id: LeaseId): Uint8Array {
  return LeaseRevokeRequest.encode({ ID: id }).finish();
}

export function encodeLeaseCheckpoint(
  checkpoints: LeaseCheckpointCommand['checkpoints'],
): Uint8Array {
  return LeaseCheckpointRequest.encode({
    checkpoints: checkpoints.map(({ id, remainingTtlSeconds }) => ({
      ID: id,
      remainingTTL: int64FromCounter(remainingTtlSeconds),
    })),
  }).finish();
}

export function encodeAlarmActivation(memberId: MemberId, type: StoredAlarmType): Uint8Array {
  return AlarmRequest.encode({
    action: AlarmRequest_AlarmAction.ACTIVATE,
    memberID: memberId,
    alarm: wireAlarmOf(type),
  }).finish();
}

export function encodeAlarmDeactivation(memberId: MemberId, type: StoredAlarmType): Uint8Array {
  return AlarmRequest.encode({
    action: AlarmRequest_AlarmAction.DEACTIVATE,
    memberID: memberId,
    alarm: wireAlarmOf(type),
  }).finish();
}

export function encodeClusterVersionSet(version: string): Uint8Array {
  return ClusterVersionSetRequest.encode({ ver: version }).finish();
}

export function encodeMemberAttributesSet(
  memberId: MemberId,
  name: string,
  clientUrls: readonly string[],
): Uint8Array {
  return ClusterMemberAttrSetRequest.encode({
    memberID: memberId,
    memberAttributes: { name, clientUrls: [...clientUrls] },
  }).finish();
}

export function encodeDowngradeSet(enabled: boolean, targetVersion: string): Uint8Array {
  return DowngradeInfoSetRequest.encode({ enabled, ver: targetVersion }).finish();
}
