/**
 * Checks the entries that members apply, as they apply them. Every member must apply the same entry at the same index
 * (log matching), and each entry must change exactly the keys that it changes in the naive store (state machine). A
 * divergence is reported immediately.
 */
import { bufferOver } from '@kv/base';
import { KeyValue } from '@kv/proto';
import { InternalRaftRequest } from '@kv/proto/internal';
import type { RequestResult } from '@kv/mvcc';
import type { Entry } from '@kv/raft';
import { decodeCommand, quotas, usersAndRoles } from '@kv/member/internals';
import { promised } from '../violation.js';
import { AuthModel } from './auth-model.js';
import { FeatureModel } from './feature-model.js';
import { MembershipModel } from './membership-model.js';
import { StoreModel, type ModelStep } from './store-model.js';

export interface LogEntry {
  readonly entry: Entry;
  /** The simulated time at which the entry was first applied by any member. */
  readonly firstMs: number;
  /** The entry's effect in the model. Undefined for empty entries and configuration changes. */
  readonly step: ModelStep | undefined;
}

export class LogChecker {
  readonly model: StoreModel = new StoreModel();
  readonly membership: MembershipModel = new MembershipModel();
  readonly features: FeatureModel = new FeatureModel();
  readonly auth: AuthModel = new AuthModel();
  /** The applied entries. The entry with index `i` is at array position `i - 1`. */
  readonly #log: LogEntry[] = [];
  readonly #firstMsOfRevision = new Map<number, number>();

  get entries(): readonly LogEntry[] {
    return this.#log;
  }

  /** Returns the simulated time at which any member first reached this revision, or undefined if none did. */
  firstMsOf(revision: number): number | undefined {
    return revision === 1 ? 0 : this.#firstMsOfRevision.get(revision);
  }

  /** The number of terms that had a leader, counted by the empty entry with which each leader begins. */
  get leaderTerms(): number {
    return this.#log.filter(({ entry }) => entry.type === 'normal' && entry.data.length === 0)
      .length;
  }

  /** Checks a batch that the process `who` has applied: its entries, and the key changes that they produced. */
  applied(
    who: string,
    entries: readonly Entry[],
    changes: readonly RequestResult[],
    nowMs: number,
  ): void {
    for (const entry of entries) this.#see(who, entry, nowMs);
    for (const change of changes) this.#compare(who, change);
    this.#countChanges(who, entries, changes);
  }

  #see(who: string, entry: Entry, nowMs: number): void {
    const known = this.#log[entry.index - 1];
    if (known !== undefined) {
      const { term, type, data } = known.entry;
      const same = term === entry.term && type === entry.type && sameBytes(data, entry.data);
      promised(same, 'log-matching', () => {
        const other = `term ${term}, ${data.length} bytes`;
        return `${who} applies entry ${entry.index} of term ${entry.term}, others applied ${other}`;
      });
      return;
    }
    promised(entry.index === this.#log.length + 1, 'log-matching', () => {
      return `${who} applies entry ${entry.index}, but nobody applied ${this.#log.length + 1}`;
    });
    const isRequest = entry.type === 'normal' && entry.data.length > 0;
    const step = isRequest ? this.#apply(entry) : undefined;
    // Copy the entry's data, because the member owns the original bytes.
    this.#log.push({ entry: { ...entry, data: entry.data.slice() }, firstMs: nowMs, step });
    if (isRequest) {
      const { features, model } = this;
      const command = decodeCommand(bufferOver(entry.data));
      features.apply(entry.index, command, model.revision);
      model.quotas.apply(entry.index, command, model.revision, features.isEnabled(quotas.name));
    }
    if (entry.type !== 'normal') this.membership.apply(entry);
    else if (step !== undefined) this.membership.request(step.request);
    if (step !== undefined && step.events.length > 0) {
      this.#firstMsOfRevision.set(step.revision, nowMs);
    }
  }

  #apply({ index, data }: Entry): ModelStep {
    const request = InternalRaftRequest.decode(data);
    const { revision } = this.auth.now;
    const isAllowed = this.auth.apply(index, request, this.model.keysOf);
    // A change of users raises the data format, because older releases would not enforce access control.
    if (this.auth.now.revision > revision) this.features.raise(index, usersAndRoles.storeFormat);
    return this.model.apply(index, request, isAllowed);
  }

  #compare(who: string, { revision, events }: RequestResult): void {
    const expected = this.model.maker(revision)?.events ?? [];
    promised(events.length === expected.length, 'state-machine', () => {
      return `${who} makes ${events.length} events of revision ${revision}, not ${expected.length}`;
    });
    for (const [n, event] of events.entries()) {
      const model = expected[n];
      const kv = model?.kv === undefined ? new Uint8Array(0) : KeyValue.encode(model.kv).finish();
      const same =
        sameBytes(event.kv.encoded, kv) && (event.type === 'put') === (model?.type === 0);
      promised(same, 'state-machine', () => {
        const seen = text(KeyValue.decode(event.kv.encoded));
        return `${who} makes of revision ${revision}: ${event.type} ${seen}, not ${text(model?.kv)}`;
      });
    }
  }

  /**
   * Checks that the last revision that a batch reported is the model's revision after the batch, so that no change is
   * missing.
   */
  #countChanges(who: string, entries: readonly Entry[], changes: readonly RequestResult[]): void {
    const last = changes.at(-1);
    const newest = entries.findLast(({ index }) => this.#log[index - 1]?.step !== undefined);
    if (newest === undefined || last === undefined) return;
    const revision = this.#log[newest.index - 1]?.step?.revision;
    promised(last.revision === revision, 'state-machine', () => {
      return `${who} is at revision ${last.revision} after entry ${newest.index}, not ${revision ?? 0}`;
    });
  }
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/** Formats a protobuf message on one line, with bytes as latin1 text and 64-bit numbers in full. */
export function text(message: unknown): string {
  if (message instanceof Uint8Array) return JSON.stringify(Buffer.from(message).toString('latin1'));
  if (Array.isArray(message)) return `[${message.map(text).join(', ')}]`;
  if (typeof message !== 'object' || message === null) return String(message);
  const fields = Object.entries(message).filter(([, value]) => !isUnset(value));
  return `{${fields.map(([name, value]) => `${name}: ${text(value)}`).join(', ')}}`;
}

/** Returns whether a field has its default value, which protobuf omits. */
function isUnset(value: unknown): boolean {
  if (value instanceof Uint8Array || Array.isArray(value)) return value.length === 0;
  return value === undefined || value === 0n || value === 0 || value === false || value === '';
}
