/**
 * The counters of one call of `Top.Traffic`. Each call has its own, and they count only what its caller may see. Shared counters would
 * have to be filtered afterwards, and hidden prefixes could then be inferred from the rows that they displace.
 */
import { hostOf } from '@kv/load';
import type { KeyRange } from '@kv/mvcc';
import type { TrafficCounts } from '@kv/proto/top';
import type { Identifiable } from '../caller.js';
import { rowLength, sharedLength, startOf, type Grouping } from './grouping.js';
import { TopTable } from './top-table.js';
import type { Viewer } from './viewer.js';

export type Activity = 'read' | 'write' | 'event' | 'watcher';

export type Counts = Record<keyof TrafficCounts, number>;

/** When rows compete for a place in a table, an operation or a watcher weighs as much as this many bytes. */
const OPERATION_BYTES = 1024;
const CLIENT_NAME_LENGTH_MAX = 128;

function newCounts(): Counts {
  return {
    reads: 0,
    readBytes: 0,
    writes: 0,
    writtenBytes: 0,
    events: 0,
    eventBytes: 0,
    watchers: 0,
  };
}

export class Tally {
  readonly total: Counts = newCounts();
  readonly prefixes: TopTable<Counts> = new TopTable(newCounts);
  /** A row's name is the host, and its label is the user. */
  readonly clients: TopTable<Counts> = new TopTable(newCounts);
  /** Whether only a sample of the operations was passed to this tally. */
  isSampled = false;
  readonly #grouping: Grouping;
  readonly #viewer: Viewer;

  constructor(grouping: Grouping, viewer: Viewer) {
    this.#grouping = grouping;
    this.#viewer = viewer;
  }

  /** Counts the activity if the viewer may see it. */
  add(
    activity: Activity,
    client: Identifiable,
    range: KeyRange,
    count: number,
    bytes: number,
  ): void {
    const key = startOf(range);
    const length = rowLength(this.#grouping, key, sharedLength(range));
    if (length < 0 || !this.#viewer.seesKeys(range)) return;
    const weight = count * OPERATION_BYTES + bytes;
    addTo(this.total, activity, count, bytes);
    addTo(this.prefixes.add(key, length, '', weight), activity, count, bytes);
    const user = client.caller?.user;
    if (!this.#viewer.seesClient(user)) return;
    const { address, commonName } = client.peer;
    const label = (user ?? commonName ?? '').slice(0, CLIENT_NAME_LENGTH_MAX);
    const hostLength = Math.min(hostOf(address).length, CLIENT_NAME_LENGTH_MAX);
    addTo(this.clients.add(address, hostLength, label, weight), activity, count, bytes);
  }
}

function addTo(counts: Counts, activity: Activity, count: number, bytes: number): void {
  switch (activity) {
    case 'read':
      counts.reads += count;
      counts.readBytes += bytes;
      return;
    case 'write':
      counts.writes += count;
      counts.writtenBytes += bytes;
      return;
    case 'event':
      counts.events += count;
      counts.eventBytes += bytes;
      return;
    case 'watcher':
      counts.watchers += count;
  }
}
