/**
 * A simulated watcher. It watches on a random member, and when its stream ends, it resumes on another stream from where
 * it left off.
 */
import type { WatchRequest } from '@kv/proto';
import { watchService, type WatchCreateRequest, type WatchResponse } from '@kv/proto';
import type { Chance } from './chance.js';
import type { ClientStream, Connections } from './connection.js';
import type { Sabotage } from './sabotage.js';
import type { WatcherRecord, WatchRecord } from './history.js';
import type { Fleet } from './fleet.js';
import { Actor } from '@kv/member/testing';
import type { Timeline } from './timeline.js';

export interface WatcherParts {
  readonly timeline: Timeline;
  readonly chance: Chance;
  readonly connections: Connections;
  readonly fleet: Pick<Fleet, 'members'>;
  readonly request: WatchCreateRequest;
  readonly record: WatcherRecord;
  /** Returns the highest revision that any client has seen in a response header. */
  readonly headerRevision: () => number;
  readonly sabotage: Sabotage | undefined;
}

const RECONNECT_MS = 100;
/** The mean time between two progress requests. */
const PROGRESS_MS = 1500;

export class Watcher {
  readonly #parts: WatcherParts;
  readonly #actor: Actor;
  #stream: ClientStream<WatchRequest> | undefined;
  #watch: WatchRecord | undefined;
  /** The start revision for the next stream. It is 0n until a first watch without a start revision has been created. */
  #next: bigint;
  /** Whether the last response was a fragment, so that its revision's events are not complete yet. */
  #inFragments = false;
  #asksProgress = true;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
    this.#actor = new Actor(parts.record.name);
    this.#next = parts.request.startRevision;
  }

  start(): void {
    this.#connect();
    this.#askProgress();
  }

  /** Closes the stream and resumes on a random member. No event may be lost by that. */
  move(): void {
    this.#reconnect();
  }

  /** Stops sending progress requests and moving between members. */
  settle(): void {
    this.#asksProgress = false;
  }

  #connect(): void {
    const { connections, chance, fleet, request, record } = this.#parts;
    const machine = chance.pick(fleet.members);
    const start: WatchCreateRequest = { ...request, startRevision: this.#next };
    const watch: WatchRecord = {
      machine: machine.index,
      request: start,
      startRevision: this.#next > 0n ? Number(this.#next) : undefined,
      arrivals: [],
      ended: false,
    };
    this.#watch = watch;
    this.#inFragments = false;
    record.watches.push(watch);
    this.#stream = connections.open(this.#actor, machine, watchService.watch, {
      received: (response) => {
        if (this.#watch === watch) this.#received(watch, response);
      },
      ended: () => {
        if (this.#watch === watch) this.#reconnect();
      },
    });
    this.#stream.send({ requestUnion: { $case: 'createRequest', value: start } });
  }

  #received(watch: WatchRecord, response: WatchResponse): void {
    watch.arrivals.push({ atMs: this.#parts.timeline.nowMs, response });
    const revision = response.header?.revision ?? 0n;
    if (response.canceled) {
      this.#parts.connections.credentials?.refused(this.#actor, response.cancelReason);
      // If the watch was cancelled by a compaction, the compacted events are lost and the watcher has been told. Resume
      // at the compact revision.
      this.#next = response.compactRevision > 0n ? response.compactRevision : this.#next;
      this.#reconnect();
    } else if (response.created) {
      watch.startRevision ??= Number(revision) + 1;
      if (this.#next === 0n) this.#next = BigInt(watch.startRevision);
    } else {
      this.#bookmark(response, revision);
    }
  }

  #bookmark(response: WatchResponse, revision: bigint): void {
    const last = response.events.at(-1)?.kv?.modRevision;
    this.#inFragments = response.fragment;
    if (this.#inFragments) return;
    if (last !== undefined) this.#next = last + 1n;
    // A progress notification means that all events up to its revision have been delivered.
    else if (revision + 1n > this.#next) this.#next = revision + 1n;
  }

  #reconnect(): void {
    this.#stream?.cancel();
    if (this.#watch !== undefined) this.#watch.ended = true;
    this.#watch = undefined;
    const { sabotage, headerRevision } = this.#parts;
    if (sabotage?.resumesFromHeader === true) this.#next = BigInt(headerRevision() + 1);
    this.#parts.timeline.after(RECONNECT_MS, this.#actor, () => {
      this.#connect();
    });
  }

  #askProgress(): void {
    const { timeline, chance } = this.#parts;
    timeline.after(chance.waitMs(PROGRESS_MS), this.#actor, () => {
      if (!this.#asksProgress) return;
      if (this.#watch !== undefined) {
        this.#stream?.send({ requestUnion: { $case: 'progressRequest', value: {} } });
        if (chance.happens(0.1)) this.move();
      }
      this.#askProgress();
    });
  }
}
