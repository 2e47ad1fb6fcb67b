/** `kv.admin.v1.Top`: counts this member's traffic for a requested time, and measures the space of prefixes. */
import type { Timer } from '@kv/base';
import { keyToBytes, type Key, type Steps } from '@kv/mvcc';
import { topService, type KeyGrouping } from '@kv/proto/top';
import { RpcCode, RpcError, type UnaryCall, type UnaryHandler } from '@kv/rpc';
import type { AuthParts } from '../../pipeline/access/assemble.js';
import type { Identifiable } from '../../pipeline/caller.js';
import type { MemberContext } from '../../context/context.js';
import type { FairnessParts } from '../../pipeline/fairness/assemble.js';
import { readRequest } from '../../pipeline/request-bytes.js';
import { isReplaced, rpcErrorOf } from '../../pipeline/status.js';
import type { WatchAccess } from '../../pipeline/access/watch-access.js';
import { groupingOf, invalidArgument, type Grouping } from '../../pipeline/traffic/grouping.js';
import { measureSpace } from './space.js';
import { Tally } from '../../pipeline/traffic/tally.js';
import type { TopTable } from '../../pipeline/traffic/top-table.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import { Viewer } from '../../pipeline/traffic/viewer.js';

const DURATION_MS_MAX = 60_000n;
/** The most calls in progress, each of which holds less than 1 MiB. Users without the role root get half, so they cannot lock root out. */
export const CALLS_MAX = 32;
/** Counting this many watchers takes well under a millisecond. */
const STEP_WATCHERS_MAX = 500;

export interface TopServiceParts extends MemberContext {
  readonly auth: AuthParts;
  readonly fairness: FairnessParts;
  readonly traffic: Traffic;
  readonly watchAccess: WatchAccess;
}

/** A call in progress. */
interface View {
  readonly call: UnaryCall & Identifiable;
  readonly grouping: Grouping;
  readonly viewer: Viewer;
  counting?: { readonly tally: Tally; readonly timer: Timer };
}

export class TopService {
  readonly #parts: TopServiceParts;
  readonly #views = new Set<View>();

  constructor(parts: TopServiceParts) {
    this.#parts = parts;
    parts.signal.addEventListener('abort', () => {
      for (const view of [...this.#views]) this.#fail(view, rpcErrorOf('stopped'));
    });
  }

  readonly traffic: UnaryHandler = (call) => {
    const request = readRequest(call, () => topService.traffic.request.decode(call.request));
    if (request === undefined) return;
    if (request.durationMs < 1n || request.durationMs > DURATION_MS_MAX) {
      call.fail(invalidArgument(`the duration must be between 1 and ${DURATION_MS_MAX} ms`));
      return;
    }
    const view = this.#open(call, request.grouping);
    if (view === undefined) return;
    const { traffic, ports } = this.#parts;
    const tally = new Tally(view.grouping, view.viewer);
    const startedMs = ports.clock.monotonicMs();
    traffic.open(tally);
    const timer = ports.clock.after(Number(request.durationMs), () => {
      traffic.close(tally);
      this.#run(view, this.#trafficSteps(view, tally, ports.clock.monotonicMs() - startedMs));
    });
    view.counting = { tally, timer };
  };

  readonly space: UnaryHandler = (call) => {
    const request = readRequest(call, () => topService.space.request.decode(call.request));
    const view = request && this.#open(call, request.grouping);
    if (view !== undefined) this.#run(view, this.#spaceSteps(view));
  };

  *#trafficSteps({ viewer }: View, tally: Tally, durationMs: number): Steps<Uint8Array> {
    const { watchAccess, headers, storage } = this.#parts;
    let visited = 0;
    for (const { call, stream } of watchAccess.streams) {
      for (const range of stream.ranges()) {
        tally.add('watcher', call, range, 1, 0);
        if (++visited % STEP_WATCHERS_MAX === 0) yield;
      }
      if (++visited % STEP_WATCHERS_MAX === 0) yield;
    }
    return topService.traffic.response.encode({
      header: headers.message(storage.store.revision),
      durationMs: BigInt(Math.max(1, Math.round(durationMs))),
      total: toInt64s(tally.total),
      prefixes: prefixRows(tally.prefixes),
      clients: tally.clients.rows.map(({ name, label, counts }) => ({
        user: label,
        host: name,
        counts: toInt64s(counts),
      })),
      sampled: tally.isSampled,
      restricted: viewer.isRestricted,
    });
  }

  *#spaceSteps({ grouping, viewer }: View): Steps<Uint8Array> {
    const { headers, storage } = this.#parts;
    const { revision } = storage.store;
    const { total, prefixes } = yield* measureSpace(storage.store, grouping, viewer);
    return topService.space.response.encode({
      header: headers.message(revision),
      total: toInt64s(total),
      prefixes: prefixRows(prefixes),
      restricted: viewer.isRestricted,
    });
  }

  /** Registers the call, or fails it and returns undefined. */
  #open(call: UnaryCall & Identifiable, given: KeyGrouping | undefined): View | undefined {
    const grouping = groupingOf(given);
    if (grouping instanceof RpcError) {
      call.fail(grouping);
      return undefined;
    }
    const viewer = new Viewer(this.#parts.state.auth, call.caller?.user);
    const restricted = [...this.#views].filter((each) => each.viewer.isRestricted).length;
    if (this.#views.size >= CALLS_MAX || (viewer.isRestricted && 2 * restricted >= CALLS_MAX)) {
      const message = 'etcdserver: too many clients are running top on this member';
      call.fail(new RpcError(RpcCode.resourceExhausted, message));
      return undefined;
    }
    const view: View = { call, grouping, viewer };
    this.#views.add(view);
    call.onCancel(() => {
      this.#close(view);
    });
    return view;
  }

  /** Runs each step when it is the client's turn, and sends the result as the response. */
  #run(view: View, steps: Steps<Uint8Array>): void {
    this.#parts.fairness.scheduler.step(view.call, () => {
      if (!this.#views.has(view)) return;
      try {
        const step = steps.next();
        if (step.done === true) this.#reply(view, step.value);
        else this.#run(view, steps);
      } catch (error) {
        // Unless a snapshot merely replaced the store, the member must stop, because it cannot read its data.
        const wasReplaced = isReplaced(error);
        this.#fail(view, rpcErrorOf(wasReplaced ? 'leaderChanged' : 'stopped'));
        if (!wasReplaced) this.#parts.fail(error);
      }
    });
  }

  #reply(view: View, response: Uint8Array): void {
    // Authentication may have been enabled, or the caller's token revoked, since the call arrived.
    const problem = this.#parts.auth.keyAccess.caller(view.call);
    this.#close(view);
    if (problem === undefined) view.call.reply(response);
    else view.call.fail(rpcErrorOf(problem));
  }

  #fail(view: View, error: RpcError): void {
    this.#close(view);
    view.call.fail(error);
  }

  #close(view: View): void {
    this.#views.delete(view);
    if (view.counting === undefined) return;
    view.counting.timer.cancel();
    this.#parts.traffic.close(view.counting.tally);
  }
}

function toInt64s<Name extends string>(counts: Record<Name, number>): Record<Name, bigint> {
  const entries = Object.entries<number>(counts).map(([name, count]) => [name, BigInt(count)]);
  return Object.fromEntries(entries) as Record<Name, bigint>;
}

function prefixRows<Name extends string>(
  table: TopTable<Record<Name, number>>,
): { prefix: Uint8Array; counts: Record<Name, bigint> }[] {
  return table.rows.map(({ name, counts }) => ({
    prefix: keyToBytes(name as Key),
    counts: toInt64s(counts),
  }));
}
