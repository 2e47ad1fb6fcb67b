/** The source of a simulated follower: the client connections of the simulator, behind the follower's port. */
import { FollowError, type Source, type SourceEndpoint } from '@kv/member/follow';
import type { Actor } from '@kv/member/testing';
import { maintenanceService } from '@kv/proto';
import type { BidiMethod, HashKVResponse, MethodDescriptor, UnaryMethod } from '@kv/proto';
import { findWireErrorKey } from '@kv/proto/errors';
import type { Connections } from '../connection.js';
import type { Machine } from '../machine.js';
import type { Timeline } from '../timeline.js';
import { Violation } from '../violation.js';

/** All that a follower may ask of its source. None of them changes a key, a lease, a user or a member. */
const HARMLESS: ReadonlySet<string> = new Set([
  ...['Range', 'Watch', 'Status', 'Snapshot', 'HashKV'],
  ...['MemberList', 'AuthStatus', 'LeaseLeases', 'LeaseTimeToLive'],
]);
/** A simulated request that is lost ends only by its timeout, whereas a real connection would break. */
const TIMEOUT_MS_MAX = 1500;
/** Responses are cut into parts of varying sizes, so that the cuts fall into every kind of field. */
const PART_BYTES_MAX = 97;

export interface SourceParts {
  readonly timeline: Timeline;
  readonly connections: Connections;
  readonly machines: readonly Machine[];
  /** A member that reports wrong hashes, as one with a damaged store would. */
  readonly liar: Machine | undefined;
  readonly onSnapshot: () => void;
}

export function simulatedSource(parts: SourceParts, actor: Actor): Source {
  return {
    endpoints: parts.machines.map((machine) => endpointOf(parts, machine, actor)),
    answers: (url) =>
      Promise.resolve(parts.machines.some(({ name, isUp }) => name === url && isUp)),
    close: () => undefined,
  };
}

function endpointOf(parts: SourceParts, machine: Machine, actor: Actor): SourceEndpoint {
  const { connections, timeline } = parts;
  const url = machine.name;
  const failure = (message: string): FollowError =>
    new FollowError('unavailable', `${url}: ${message}`, { key: findWireErrorKey(message) });
  const check = ({ name }: Pick<MethodDescriptor, 'name'>): void => {
    if (HARMLESS.has(name)) return;
    timeline.fail(new Violation('correctness', 'state-machine', `the follower calls ${name}`));
  };
  return {
    url,
    async call<Q, R>(method: UnaryMethod<Q, R>, request: Q, timeoutMs: number): Promise<R> {
      check(method);
      const waitMs = Math.min(timeoutMs, TIMEOUT_MS_MAX);
      const outcome = await connections.call(actor, machine, method, request, waitMs);
      if (outcome.type !== 'ok') throw failure(outcome.message);
      const { response } = outcome;
      if (machine !== parts.liar || method.path !== maintenanceService.hashKV.path) return response;
      return { ...response, hash: ((response as HashKVResponse).hash ^ 1) >>> 0 };
    },
    async *streamParts<Q>(method: MethodDescriptor<Q>, request: Q, signal: AbortSignal) {
      for await (const message of this.stream(method, request, signal)) {
        const size = 1 + (message.length % PART_BYTES_MAX);
        for (let at = 0; at < message.length; at += size) yield message.subarray(at, at + size);
        yield new Uint8Array(0);
      }
    },
    async *stream<Q>(method: MethodDescriptor<Q>, request: Q, signal: AbortSignal) {
      check(method);
      const arrived: Uint8Array[] = [];
      let end: string | undefined;
      let wake = (): void => undefined;
      const same = (bytes: Uint8Array): Uint8Array => bytes;
      const raw = { ...method, response: { encode: same, decode: same } };
      const stream = connections.open(actor, machine, raw as BidiMethod<Q, Uint8Array>, {
        received: (bytes) => {
          arrived.push(bytes);
          wake();
        },
        ended: (why) => {
          end = why;
          wake();
        },
      });
      signal.addEventListener('abort', () => {
        wake();
      });
      stream.send(request);
      try {
        for (;;) {
          if (signal.aborted) throw failure('cancelled');
          const next = arrived.shift();
          if (next !== undefined) yield next;
          else if (end === 'the server ended it') break;
          else if (end !== undefined) throw failure(end);
          else await new Promise<void>((resolve) => (wake = resolve));
        }
        if (method.path === maintenanceService.snapshot.path) parts.onSnapshot();
      } finally {
        stream.cancel();
      }
    },
  };
}
