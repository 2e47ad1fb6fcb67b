/**
 * Tracks the active alarms. An alarm is a pair of a member id and a type. Alarms are replicated state, and stay in the
 * `alarm` bucket until they are deactivated.
 *
 * A member raises the alarms that may clear without an operator under an id that is derived from its own. That alarm and one that an operator raises for
 * the member are then two rows, and clearing the first never clears the second. etcd and older releases store any id, so they apply the
 * same entries to the same rows. Only the lists for clients translate the id back.
 */
import { AlarmMember } from '@kv/proto';
import type { BucketReader, BucketWriter } from '@kv/mvcc';
import type { MemberId } from '../ports/ids.js';
import type {
  Alarm,
  AlarmCommand,
  AlarmType,
  StoredAlarm,
  StoredAlarmType,
} from '../requests/command.js';
import { alarmOfWire, wireAlarmOf } from '../requests/state-codec.js';

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** An arbitrary constant, which is part of the stored data and must not change. */
const AUTOMATIC_MASK = 0x5ace_a070_c1ea_12edn;

/** Maps a member's id to the id of its automatic alarms, and back. */
export function automaticAlarmId(id: MemberId): MemberId {
  return (id ^ AUTOMATIC_MASK) as MemberId;
}

/** Decodes the key of a row in the `alarm` bucket. */
export function storedAlarmOf(key: Uint8Array): {
  readonly memberId: MemberId;
  readonly type: StoredAlarmType | 'none';
} {
  const { memberID, alarm } = AlarmMember.decode(key);
  return { memberId: memberID as MemberId, type: alarmOfWire(alarm) };
}

export class Alarms {
  /**
   * Whether a NOSPACE or CORRUPT alarm is active. This is cached in a field because the applier checks it for every
   * entry.
   */
  isAny = false;
  /**
   * The members that have each alarm. The map is keyed by alarm type because the guards ask whether a type is active on
   * any member.
   */
  readonly #members = new Map<StoredAlarmType, Set<MemberId>>();
  readonly #isMember: (id: MemberId) => boolean;

  /** `isMember` returns whether the id is that of a current or a removed member. */
  constructor(isMember: (id: MemberId) => boolean) {
    // As in etcd, the id 0 stands for the whole cluster.
    this.#isMember = (id) => id === 0n || isMember(id);
  }

  /**
   * Replaces the alarms in memory with the stored ones. Each row has an encoded `AlarmMember` as its key and an empty
   * value.
   */
  load(bucket: BucketReader): void {
    this.#members.clear();
    for (const [key] of bucket.entries()) {
      const { memberId, type } = storedAlarmOf(key);
      if (type !== 'none') this.#of(type).add(memberId);
    }
    this.#changed();
  }

  inForce(type: StoredAlarmType): boolean {
    return (this.#members.get(type)?.size ?? 0) > 0;
  }

  /** Returns the members that have an automatic alarm of this type. */
  automatic(type: StoredAlarmType): readonly MemberId[] {
    return Array.from(this.#members.get(type) ?? [], automaticAlarmId).filter(this.#isMember);
  }

  /** Whether an alarm of this type is active that is not automatic. */
  hasManual(type: StoredAlarmType): boolean {
    return (this.#members.get(type)?.size ?? 0) > this.automatic(type).length;
  }

  list(type: StoredAlarmType | 'none' = 'none'): readonly StoredAlarm[] {
    const types = type === 'none' ? [...this.#members.keys()] : [type];
    return types.flatMap((each) =>
      Array.from(this.#shownIds(each), (memberId) => ({ memberId, type: each })),
    );
  }

  /**
   * Returns the active NOSPACE and CORRUPT alarms. Alarms of unknown types are left out, because they have no effect.
   */
  known(): readonly Alarm[] {
    const types: readonly AlarmType[] = ['nospace', 'corrupt'];
    return types.flatMap((type) =>
      Array.from(this.#shownIds(type), (memberId) => ({ memberId, type })),
    );
  }

  /**
   * Executes an alarm command and returns the alarms for the response: the matching alarms for `get`, the alarm itself
   * for `activate`, and the removed alarm, if it was active, for `deactivate`.
   */
  apply(command: AlarmCommand, bucket: () => BucketWriter): readonly StoredAlarm[] {
    const { action, memberId, alarm } = command;
    if (action === 'get') return this.list(alarm);
    if (action === 'ignored' || alarm === 'none') return [];
    const concerned: StoredAlarm = { memberId, type: alarm };
    if (action === 'activate') {
      if (!this.#of(alarm).has(memberId)) {
        this.#of(alarm).add(memberId);
        this.#changed();
        bucket().put(rowKey(concerned), NO_BYTES);
      }
      return [concerned];
    }
    if (!this.#of(alarm).delete(memberId)) return [];
    this.#changed();
    bucket().delete(rowKey(concerned));
    return [concerned];
  }

  #shownIds(type: StoredAlarmType): ReadonlySet<MemberId> {
    const ids = this.#members.get(type) ?? new Set();
    const shown = (id: MemberId): MemberId =>
      this.#isMember(automaticAlarmId(id)) ? automaticAlarmId(id) : id;
    return new Set(Array.from(ids, shown));
  }

  #of(type: StoredAlarmType): Set<MemberId> {
    const found = this.#members.get(type) ?? new Set();
    this.#members.set(type, found);
    return found;
  }

  #changed(): void {
    this.isAny = this.inForce('nospace') || this.inForce('corrupt');
  }
}

function rowKey(alarm: StoredAlarm): Uint8Array {
  return AlarmMember.encode({ memberID: alarm.memberId, alarm: wireAlarmOf(alarm.type) }).finish();
}
