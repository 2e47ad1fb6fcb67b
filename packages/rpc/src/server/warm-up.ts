/**
 * Serves synthetic clients, so that V8 has compiled the path of a call before the first real one arrives. Otherwise a
 * thousand clients that connect right after a start would wait for one another while their calls run in the
 * interpreter.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Http2Transport } from './http2-transport.js';
import { WarmUpClient } from './warm-up-client.js';

/** A unary method, and how to call it. Requests and answers are shorter than a frame. */
export interface WarmUpMethod {
  readonly path: string;
  /** Returns the request of the nth call of the warm-up. */
  readonly request: (n: number) => Uint8Array;
}

export interface WarmUpTarget {
  /** Stopped when the warm-up ends. */
  readonly transport: Http2Transport;
  /** Each connection calls the next of them. */
  readonly methods: readonly WarmUpMethod[];
}

export interface WarmUpOptions {
  /** The minimum number of calls. They are made a few at a time, so that other work runs in between. */
  readonly calls: number;
  /** The time limit, which ends the warm-up early on a slow or busy machine. */
  readonly durationMsMax: number;
  /** Ends the warm-up as soon as this returns true, but not before each method has been called. */
  readonly isInTheWay?: () => boolean;
  /** Default: a transport whose only method does nothing. */
  readonly target?: WarmUpTarget;
}

/** Calls that one connection makes together, one group after the other: code that runs once for a batch needs many small ones. */
const GROUPS = [1, 1, 1, 1, 4];
const MESSAGE_BYTES = 256;

function emptyTarget(): WarmUpTarget {
  const message = Buffer.alloc(MESSAGE_BYTES);
  const transport = new Http2Transport({
    services: [
      {
        name: 'warm.Up',
        methods: {
          Call: {
            type: 'unary',
            handler: (call) => {
              call.reply(message);
            },
          },
        },
      },
    ],
    limits: {
      receiveMessageBytesMax: MESSAGE_BYTES,
      concurrentStreamsMax: Math.max(...GROUPS),
      bufferedBytesPerCallMax: MESSAGE_BYTES,
      keepaliveIntervalMs: 0,
      keepaliveTimeoutMs: 0,
      keepaliveMinTimeMs: 0,
    },
    onHandlerError: () => undefined,
  });
  return { transport, methods: [{ path: '/warm.Up/Call', request: () => message }] };
}

/** Resolves with the number of calls that succeeded. */
export async function warmUp(options: WarmUpOptions): Promise<number> {
  const { calls, durationMsMax, target: { transport, methods } = emptyTarget() } = options;
  const endMs = performance.now() + durationMsMax;
  let [made, answered] = [0, 0];
  const uncalled = new Set(methods);
  for (let n = 0; made < calls && performance.now() < endMs; n++) {
    const method = methods[n % methods.length];
    if (method === undefined || (uncalled.size === 0 && options.isInTheWay?.() === true)) break;
    uncalled.delete(method);
    const client = new WarmUpClient(method.path, n % 2 === 1);
    transport.acceptRead(client, WarmUpClient.greeting);
    for (const length of GROUPS) {
      await client.call(Array.from({ length }, () => method.request(made++)));
    }
    client.push(null);
    answered += client.answered;
    await nextTurn();
  }
  await transport.stop(0);
  return answered;
}
