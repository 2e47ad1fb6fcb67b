/**
 * Models the data format, the stored set of features and the revision times that follow from each log entry. Every
 * member's store must match the model, and no feature may be enabled before all members support it.
 */
import type { MemberId } from '@kv/member';
import { repair, type decodeCommand, type RepairState } from '@kv/member/internals';
import type { SimulatedStore } from '../stores.js';
import { promised } from '../violation.js';

interface Mark {
  readonly timeMs: number;
  readonly revision: number;
}

/** The stored set of features, and the log index from which it holds. */
interface StoredState {
  readonly index: number;
  readonly enabled: readonly string[];
  readonly disabled: readonly string[];
  /** The index up to which all members must cut their logs, or 0 once they have. */
  readonly purgeIndex: number;
}

/** A repair that the log has recorded. */
export interface ModelRepair {
  /** Identifies the process that has asked for it. */
  readonly ticket: string;
  readonly memberId: MemberId;
  /** The ID that the member gives up, or undefined if it keeps its log. */
  readonly replacedId: MemberId | undefined;
}

const FIRST_FORMAT = 1;
const TIMES_FORMAT = 2;
const FEATURE_SET_FORMAT = 4;
const NAME = 'revision-times';
/** The size of the checksum that the store appends to each value. */
const CHECKSUM_BYTES = 4;

export class FeatureModel {
  /**
   * Returns the names of the members that run the older release. It is called when the log enables a feature, and must
   * then return none.
   */
  unprepared: () => readonly string[] = () => [];
  /**
   * Called for each entry that requires all logs to be cut. `purged` is called when the log records that they have
   * been.
   */
  purgeBegan: () => void = () => undefined;
  purged: (index: number) => void = () => undefined;
  /** Called for each repair that the log records. */
  granted: (repair: ModelRepair) => void = () => undefined;
  /** All repairs that the log has recorded. `repair` is the one in progress. */
  readonly grants: ModelRepair[] = [];
  repair: ModelRepair | undefined;
  switches = 0;
  purges = 0;
  /** The states of the stored set in ascending order of log index. Empty until the first feature switch. */
  readonly #states: StoredState[] = [];
  /** The entries that raised the data format, in ascending order of log index. */
  readonly #raises: { readonly index: number; readonly format: number }[] = [];
  #marks: Mark[] = [];
  /** The earlier revision marks that had the same time as the last one, and that it has replaced. */
  #replaced: Mark[] = [];

  #repairsVersion = 0;

  get canRepair(): boolean {
    return this.isEnabled(repair.name);
  }

  /** Whether the stored set has this feature enabled. */
  isEnabled(name: string): boolean {
    return this.stored?.enabled.includes(name) === true;
  }

  get isRepairing(): boolean {
    return this.repair !== undefined;
  }

  /** Whether a repair has chosen this ID for a member that had lost its log. */
  isGivenByRepair(id: MemberId): boolean {
    return this.grants.some(
      ({ memberId, replacedId }) => memberId === id && replacedId !== undefined,
    );
  }

  get isRaised(): boolean {
    return this.#raises.length > 0;
  }

  /** The current state of the stored set, or undefined until the first feature switch. */
  get stored(): StoredState | undefined {
    return this.#states.at(-1);
  }

  /** Records that the entry at `index` needs at least this data format. */
  raise(index: number, format: number): void {
    if (format > this.#formatAt(index)) this.#raises.push({ index, format });
  }

  /** Applies the next log entry to the model. `revision` is the store's revision after that entry. */
  apply(index: number, command: ReturnType<typeof decodeCommand>, revision: number): void {
    const { stored } = this;
    if (command.type === 'featureSwitch') this.#switch(index, command.name, command.isAllowed);
    else if (command.type === 'featuresPurged') {
      if (stored?.purgeIndex !== command.index) return;
      this.#states.push({ ...stored, index, purgeIndex: 0 });
      this.purges += 1;
      this.purged(command.index);
    } else if (command.type === 'featureOn') {
      const { name } = command.feature;
      if (name === NAME && stored === undefined) this.#raiseForAll(index, command.format);
      else this.#turnOn(index, name);
    } else if (command.type === 'featureEntry') {
      const { name } = command.feature;
      if (command.feature === repair) {
        this.#setRepairs(Buffer.from(command.request as Uint8Array).toString());
      } else if (stored?.enabled.includes(name) === false) this.#needsPurge(index, stored);
      else if (name === NAME) this.#mark((command.request as Mark).timeMs, revision);
    }
  }

  /** Checks the stored set of features of a member that has applied the log up to `index`. */
  compareStored(who: string, store: SimulatedStore, index: number): void {
    const state = this.#states.findLast((each) => each.index <= index);
    const expected =
      state &&
      JSON.stringify({
        enabled: state.enabled,
        disabled: state.disabled,
        purgeIndex: state.purgeIndex,
      });
    const row = store.readRow('meta', Buffer.from('kvFeatures'));
    const actual = row && Buffer.from(row.subarray(0, -CHECKSUM_BYTES)).toString();
    promised(actual === expected, 'state-machine', () => {
      return `${who} has the features ${actual ?? 'none'} after entry ${index}, not ${expected ?? 'none'}`;
    });
    if (state?.disabled.includes(NAME) !== true) return;
    promised(store.formats.scanTimes(-1, 1).length === 0, 'state-machine', () => {
      return `${who} has revision times after entry ${index}, although they are disabled`;
    });
  }

  /** Checks the data format of a member that has applied the log up to `index`. */
  compareFormat(who: string, { formats }: SimulatedStore, index: number): void {
    const expected = this.#formatAt(index);
    promised(formats.current === expected, 'state-machine', () => {
      return `${who} has data format ${formats.current} after entry ${index}, not ${expected}`;
    });
  }

  /**
   * Checks that a member's revision times all appear in the log. Older ones may be missing, because each member
   * compacts them at its own pace. The store writes the newest time only with a later commit, so it may still have the
   * previous one.
   */
  compareTimes(who: string, { formats }: SimulatedStore): void {
    if (formats.current === FIRST_FORMAT) return;
    const rows = formats.scanTimes(-1, Number.MAX_SAFE_INTEGER);
    const last = rows.pop();
    const wrong = rows.find((row) => !this.#marks.some((mark) => isSame(mark, row)));
    const recent = [...this.#replaced, ...this.#marks.slice(-2)];
    // With a frozen wall clock there is only one time, whatever its revision, and it may not have been written yet.
    const isOnlyOne = this.#marks.length < 2 && last === undefined;
    const isRecent = isOnlyOne || recent.length < 2 || recent.some((mark) => isSame(mark, last));
    const other = wrong ?? (isRecent ? undefined : last);
    promised(wrong === undefined && isRecent, 'state-machine', () => {
      const has = `revision ${other?.revision ?? 0} at ${other?.timeMs ?? 0}`;
      return `${who} has ${has}, the log has ${recent.map(textOf).join(', ')} last`;
    });
  }

  #raiseForAll(index: number, format: number): void {
    if (format <= this.#formatAt(index)) return;
    this.raise(index, format);
    const names = this.unprepared();
    promised(names.length === 0, 'state-machine', () => {
      return `entry ${index} turns a feature on that ${names.join(' ')} does not know`;
    });
  }

  #switch(index: number, name: string, isAllowed: boolean): void {
    this.switches += 1;
    const before = this.#storeSet(index);
    if (isAllowed) {
      // The network may deliver a proposal twice, the second time after the feature has been enabled.
      this.#needsPurge(index, { ...before, disabled: without(before.disabled, name) });
      return;
    }
    if (name === NAME) [this.#marks, this.#replaced] = [[], []];
    const [enabled, disabled] = [without(before.enabled, name), including(before.disabled, name)];
    this.#needsPurge(index, { ...before, enabled, disabled });
  }

  #turnOn(index: number, name: string): void {
    const before = this.#storeSet(index);
    if (before.disabled.includes(name)) this.#needsPurge(index, before);
    else this.#states.push({ ...before, index, enabled: including(before.enabled, name) });
  }

  #needsPurge(index: number, state: StoredState): void {
    this.#states.push({ ...state, index, purgeIndex: index });
    this.purgeBegan();
  }

  #setRepairs(json: string): void {
    const { version, current } = JSON.parse(json, (key, value: unknown) =>
      key === 'memberId' || key === 'replacedId' ? BigInt(`0x${String(value)}`) : value,
    ) as RepairState;
    if (version !== this.#repairsVersion + 1) return;
    this.#repairsVersion = version;
    this.repair = current;
    if (current === undefined) return;
    this.grants.push(current);
    this.granted(current);
  }

  /** Raises the data format for a stored set, and returns that set. Until now, the format may have implied whether revision times are on. */
  #storeSet(index: number): StoredState {
    const hasTimes = this.#formatAt(index) === TIMES_FORMAT || this.#marks.length > 0;
    this.#raiseForAll(index, FEATURE_SET_FORMAT);
    return this.stored ?? { index, enabled: hasTimes ? [NAME] : [], disabled: [], purgeIndex: 0 };
  }

  #formatAt(index: number): number {
    return this.#raises.findLast((raise) => raise.index <= index)?.format ?? FIRST_FORMAT;
  }

  /** Records a revision's time. Only the first mark of a revision counts, and times never decrease. */
  #mark(atMs: number, revision: number): void {
    const last = this.#marks.at(-1);
    if (revision === last?.revision) return;
    const timeMs = Math.max(atMs, last?.timeMs ?? 0);
    if (timeMs !== last?.timeMs) this.#replaced = [];
    else this.#replaced.push(...this.#marks.splice(-1));
    this.#marks.push({ timeMs, revision });
  }
}

function without(names: readonly string[], name: string): readonly string[] {
  return names.filter((each) => each !== name);
}

function including(names: readonly string[], name: string): readonly string[] {
  return [...without(names, name), name].toSorted();
}

function isSame(mark: Mark, row: Mark | undefined): boolean {
  return mark.timeMs === row?.timeMs && mark.revision === row.revision;
}

function textOf({ timeMs, revision }: Mark): string {
  return `${revision} at ${timeMs}`;
}
