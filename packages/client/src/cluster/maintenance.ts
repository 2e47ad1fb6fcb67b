/** The status of members, and maintenance operations on them. */
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  DowngradeRequest,
  DowngradeRequest_DowngradeAction,
  HashKVRequest,
  MoveLeaderRequest,
  maintenanceService,
} from '@kv/proto/maintenance';
import { checkChoice, checkString } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { counterFromWire, memberIdToWire, revisionToWire } from '../data/data.js';
import { withJson } from '../data/to-json.js';
import {
  saveSnapshot,
  snapshotParts,
  type SavedSnapshot,
  type SnapshotOptions,
} from './snapshot.js';

/** The result of `MaintenanceClient.status`. */
export interface MemberStatus {
  readonly memberId: bigint;
  readonly version: string;
  /** The leader that this member knows of, or `0n` if it has none. */
  readonly leaderId: bigint;
  readonly isLearner: boolean;
  /** The size of the member's store on disk, in bytes. */
  readonly dbBytes: number;
  /** The part of `dbBytes` that is not free space. */
  readonly dbBytesInUse: number;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  /** The problems that the member reports, such as active alarms or a missing leader. */
  readonly errors: readonly string[];
}

/** An active alarm, and the member that it concerns. */
export interface Alarm {
  readonly memberId: bigint;
  readonly type: 'nospace' | 'corrupt' | 'unknown';
}

/** The number of an unknown alarm is not kept. NONE makes sure that disarming it clears no other alarm of the member. */
const ALARM_TO_WIRE: Readonly<Record<Alarm['type'], AlarmType>> = {
  nospace: AlarmType.NOSPACE,
  corrupt: AlarmType.CORRUPT,
  unknown: AlarmType.NONE,
};

/** The result of `MaintenanceClient.hashKeys`. */
export interface KeysHash {
  readonly hash: number;
  /** The revision up to which the history was hashed. */
  readonly revision: number;
  /**
   * The member's compaction revision, or -1 if it has never compacted. Two hashes can only be compared if this is
   * equal.
   */
  readonly compactRevision: number;
}

/**
 * Maintenance operations; available as `client.maintenance`. Each call goes to one member: the one at the option
 * `endpoint`, or else any of the client's endpoints.
 */
export class MaintenanceClient {
  readonly #raw: RawClient;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /** Returns the status of one member. */
  async status(settings: CallSettings = {}): Promise<MemberStatus> {
    const answer = await this.#raw.call(maintenanceService.status, {}, checked(settings, 'read'));
    return withJson({
      memberId: answer.header?.memberId ?? 0n,
      version: answer.version,
      leaderId: answer.leader,
      isLearner: answer.isLearner,
      dbBytes: counterFromWire('db size', answer.dbSize),
      dbBytesInUse: counterFromWire('db size in use', answer.dbSizeInUse),
      raftTerm: counterFromWire('term', answer.raftTerm),
      raftIndex: counterFromWire('index', answer.raftIndex),
      raftAppliedIndex: counterFromWire('applied index', answer.raftAppliedIndex),
      errors: answer.errors,
    });
  }

  /** Lists the active alarms of the cluster. */
  async alarms(settings: CallSettings = {}): Promise<readonly Alarm[]> {
    const request = AlarmRequest.create({
      action: AlarmRequest_AlarmAction.GET,
      alarm: AlarmType.NONE,
    });
    const answer = await this.#raw.call(
      maintenanceService.alarm,
      request,
      checked(settings, 'read'),
    );
    return answer.alarms.map(({ memberID, alarm }) =>
      withJson({ memberId: memberID, type: typeOf(alarm) }),
    );
  }

  /** Clears an alarm that `alarms` has returned. Remove its cause first. */
  async disarm({ memberId, type }: Alarm, settings: CallSettings = {}): Promise<void> {
    checkChoice('the type of an alarm', type, ['nospace', 'corrupt', 'unknown']);
    const request = AlarmRequest.create({
      action: AlarmRequest_AlarmAction.DEACTIVATE,
      memberID: memberIdToWire(memberId),
      alarm: ALARM_TO_WIRE[type],
    });
    await this.#raw.call(maintenanceService.alarm, request, checked(settings, 'write'));
  }

  /**
   * Returns the free space in one member's store to the file system. Other requests to that member may have to wait
   * meanwhile.
   */
  async defragment(settings: CallSettings = {}): Promise<void> {
    await this.#raw.call(maintenanceService.defragment, {}, checked(settings, 'write'));
  }

  /**
   * Hashes the keys and their history up to `revision`, or up to the current revision for 0. Healthy members return the
   * same hash.
   */
  async hashKeys(revision = 0, settings: CallSettings = {}): Promise<KeysHash> {
    const request = HashKVRequest.create({ revision: revisionToWire('revision', revision) });
    const answer = await this.#raw.call(
      maintenanceService.hashKV,
      request,
      checked(settings, 'read'),
    );
    return {
      hash: answer.hash,
      revision: counterFromWire('revision', answer.hashRevision),
      compactRevision: counterFromWire('revision', answer.compactRevision),
    };
  }

  /** Transfers leadership to another member. Only the leader accepts this request, so pass its URL as `endpoint`. */
  async moveLeader(memberId: bigint, settings: CallSettings = {}): Promise<void> {
    const request = MoveLeaderRequest.create({ targetID: memberIdToWire(memberId) });
    await this.#raw.call(maintenanceService.moveLeader, request, checked(settings, 'write'));
  }

  /** Validates, enables or cancels a downgrade of the cluster to `version`, such as `3.6`. */
  async downgrade(
    action: 'validate' | 'enable' | 'cancel',
    version: string,
    settings: CallSettings = {},
  ): Promise<void> {
    const wireAction = {
      validate: DowngradeRequest_DowngradeAction.VALIDATE,
      enable: DowngradeRequest_DowngradeAction.ENABLE,
      cancel: DowngradeRequest_DowngradeAction.CANCEL,
    }[checkChoice('action', action, ['validate', 'enable', 'cancel'])];
    if (action !== 'cancel') checkString('version', version);
    const request = DowngradeRequest.create({ action: wireAction, version });
    await this.#raw.call(maintenanceService.downgrade, request, checked(settings, 'write'));
  }

  /**
   * Streams a snapshot file in chunks: first the database, then its SHA-256 checksum. Leaving the loop cancels the
   * transfer.
   *
   * @throws `KvError` with the code `snapshotCorrupt` at the end if the checksum is wrong or missing. Discard the
   * chunks then.
   */
  snapshot(options: SnapshotOptions = {}): AsyncGenerator<Uint8Array, void, undefined> {
    return snapshotParts(this.#raw, checked(options, 'snapshot'));
  }

  /**
   * Saves a snapshot to a file. It writes to `<path>.part`, and renames that file only when it is complete, verified
   * and synced. An existing file at `path` is replaced.
   *
   * @throws `KvError`, for example with the code `snapshotCorrupt`, or an error of the file system.
   */
  async saveSnapshot(path: string, options: SnapshotOptions = {}): Promise<SavedSnapshot> {
    return saveSnapshot(this.#raw, checkString('path', path), checked(options, 'snapshot'));
  }
}

function typeOf(alarm: AlarmType): Alarm['type'] {
  if (alarm === AlarmType.NOSPACE) return 'nospace';
  return alarm === AlarmType.CORRUPT ? 'corrupt' : 'unknown';
}
