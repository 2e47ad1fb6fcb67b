/** What one watcher has received. The order is checked on arrival, and the ledger checks the content later. */
import type { FieldSink } from './field-cutter.js';
import { readEventRecord, readRevision } from './records.js';
import type { EventRecord } from './records.js';
import type { Resource } from './resources.js';

const RESPONSE = { header: 1, created: 3, canceled: 4, events: 11 };

export class WatchLog implements FieldSink {
  readonly name: string;
  readonly resource: Resource;
  /** The server has declared, by an event or a progress notification, that it sent every event up to this revision. */
  reached: number;
  isCreated = false;
  deletions = 0;
  progressNotifications = 0;
  /** When the deletions of each revision arrived. */
  readonly deletedAtMs: Map<number, number> = new Map<number, number>();
  readonly #nowMs: () => number;
  #events: EventRecord[] = [];
  #headerRevision = 0;
  /** The revision of the last event in the current response, or 0. */
  #eventRevision = 0;
  #isCreation = false;

  /** The watcher starts after `revision`. */
  constructor(name: string, resource: Resource, revision: number, nowMs: () => number) {
    this.name = name;
    this.resource = resource;
    this.reached = revision;
    this.#nowMs = nowMs;
  }

  /** Removes and returns the events up to a revision. */
  takeThrough(revision: number): EventRecord[] {
    const count = this.#events.findLastIndex(({ kv }) => kv.modRevision <= revision) + 1;
    const taken = this.#events;
    this.#events = taken.splice(count);
    return taken;
  }

  onNumber(field: number, value: number): void {
    if (field === RESPONSE.created) this.#isCreation = value !== 0;
    if (field === RESPONSE.canceled && value !== 0) throw new Error(`${this.name} was canceled`);
  }

  onBytes(field: number, bytes: Buffer, start: number, end: number): void {
    if (field === RESPONSE.header) this.#headerRevision = readRevision(bytes, start, end);
    if (field !== RESPONSE.events) return;
    const event = readEventRecord(bytes, start, end);
    const revision = event.kv.modRevision;
    // The events of one revision, such as those of an expired lease, always come in one response.
    if (revision <= this.reached || revision < this.#eventRevision) {
      const after = Math.max(this.reached, this.#eventRevision);
      throw new Error(
        `${this.name} received an event of revision ${revision} after revision ${after}`,
      );
    }
    if (event.isDelete) {
      this.deletions += 1;
      if (revision !== this.#eventRevision) this.deletedAtMs.set(revision, this.#nowMs());
    }
    this.#eventRevision = revision;
    this.#events.push(event);
  }

  onMessageEnd(): void {
    if (this.#isCreation) this.isCreated = true;
    else if (this.#eventRevision > 0) this.reached = this.#eventRevision;
    else {
      this.progressNotifications += 1;
      this.reached = Math.max(this.reached, this.#headerRevision);
    }
    this.#isCreation = false;
    this.#eventRevision = 0;
    this.#headerRevision = 0;
  }
}
