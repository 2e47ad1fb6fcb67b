/**
 * The checker of the retry simulation. Every write stores its own id as a value, so each change that a member applies names its write. The
 * ledger is kept across restores: a write that the old cluster applied must not be applied by the restored one, even if the backup lacks it.
 */
import { valueOf, type RequestResult } from '@kv/mvcc';
import { promised } from '../violation.js';

interface Application {
  readonly id: string;
  readonly key: string;
  readonly revision: number;
  /** The id of the write whose value this one replaced, or an empty string. */
  readonly previous: string;
}

/** A value is the id of its write, possibly padded with spaces. */
export function idIn(value: Uint8Array | undefined): string {
  return Buffer.from(value?.subarray(0, 16) ?? [])
    .toString()
    .trimEnd();
}

export class Ledger {
  readonly #applied = new Map<string, Application>();
  /** The history of the present cluster, by revision. */
  readonly #history = new Map<number, Application>();
  readonly #refused = new Set<string>();

  get size(): number {
    return this.#applied.size;
  }

  /** Records the changes that a member has applied. Other members, and this one after a crash, apply the same ones again. */
  applied(member: string, changes: readonly RequestResult[]): void {
    for (const { revision, events } of changes) {
      for (const { kv } of events) this.#add(member, idIn(valueOf(kv)), kv.key, revision);
    }
  }

  #add(member: string, id: string, key: string, revision: number): void {
    const known = this.#history.get(revision);
    if (known?.id === id) return;
    const first = this.#applied.get(id);
    promised(first === undefined, 'exactly-once', () => {
      return `${member} applies ${id} at revision ${revision}, but it was applied at ${first?.revision ?? 0}`;
    });
    promised(known === undefined, 'state-machine', () => {
      return `${member} applies ${id} at revision ${revision}, where another member applied ${known?.id ?? ''}`;
    });
    promised(!this.#refused.has(id), 'definite-error', () => `${id} is applied after it failed`);
    const previous = [...this.#history.values()].findLast((each) => each.key === key)?.id ?? '';
    const application = { id, key, revision, previous };
    this.#applied.set(id, application);
    this.#history.set(revision, application);
  }

  /** The cluster was replaced by one that starts at this revision. */
  restored(revision: number): void {
    for (const later of this.#history.keys()) if (later > revision) this.#history.delete(later);
  }

  /** Checks a response. `previous` is undefined if the response does not say which value was replaced. */
  acknowledged(id: string, revision: number, previous: string | undefined): void {
    const application = this.#applied.get(id);
    const isOriginal =
      application?.revision === revision &&
      (previous ?? application.previous) === application.previous;
    promised(isOriginal, 'exactly-once', () => {
      return `${id} got revision ${revision} and "${previous ?? ''}", but was applied as ${JSON.stringify(application)}`;
    });
  }

  /** A client has reported that the write failed without effect. */
  refused(id: string): void {
    promised(!this.#applied.has(id), 'definite-error', () => `${id} failed, but was applied`);
    this.#refused.add(id);
  }
}
