/**
 * Asks one name server one question, over UDP or TCP, on the event loop.
 *
 * A `Resolver` of `node:dns` for each server cannot replace this. With c-ares 1.34, it differs from Go's resolver in two ways that lose a name:
 *
 * - It reports `ENODATA` both for a missing record and for the empty response of a server that neither owns the zone nor recurses. Only after
 *   the second may the next server be asked: after the first, a public server would be asked for the IPv6 address of every internal name.
 * - A stray datagram that it cannot parse ends the query with `EBADRESP`, although the response follows.
 */
import { realTime } from '../clock.js';
import {
  codeOf,
  decodeResponse,
  dnsError,
  encodeQuery,
  isResponseTo,
  isTruncated,
  type Question,
  type Records,
} from './dns-message.js';

export interface NameServer {
  readonly address: string;
  readonly port: number;
  readonly timeoutMs: number;
  readonly usesTcp: boolean;
}

/** A datagram is sent once more after this time, so that a lost one does not cost the whole timeout. */
const RESEND_MS = 1000;

/** Resolves with at least one record. Rejects with one of the error codes of `node:dns`. */
export async function exchange<T extends keyof Records>(
  question: Question<T>,
  server: NameServer,
  signal: AbortSignal,
): Promise<Records[T][]> {
  const ask = async (hasEdns: boolean): Promise<Records[T][]> => {
    const id = process.getBuiltinModule('node:crypto').randomInt(0x1_0000);
    const query = encodeQuery(question, id, hasEdns);
    let outcome = await roundTrip(server.usesTcp ? overTcp : overUdp, query, server, signal);
    if (typeof outcome !== 'string' && isTruncated(outcome) && !server.usesTcp) {
      outcome = await roundTrip(overTcp, query, server, signal);
    }
    if (typeof outcome === 'string') throw dnsError(outcome, question);
    return decodeResponse(question, outcome);
  };
  try {
    return await ask(true);
  } catch (error) {
    // RFC 6891, section 7: this is how a server without EDNS responds.
    if (codeOf(error) === 'EFORMERR') return ask(false);
    throw error;
  }
}

/** A response, or an error code. As in `node:dns`, `ECONNREFUSED` stands for every failure to reach the server. */
type Outcome = Buffer | 'ECONNREFUSED' | 'ETIMEOUT' | 'ECANCELLED' | 'EBADRESP';

/** Sends the query, and returns a function that closes the socket. */
type Send = (query: Buffer, server: NameServer, settle: (outcome: Outcome) => void) => () => void;

function roundTrip(
  send: Send,
  query: Buffer,
  server: NameServer,
  signal: AbortSignal,
): Promise<Outcome> {
  if (signal.aborted) return Promise.resolve('ECANCELLED');
  let release: (() => void) | undefined;
  return new Promise<Outcome>((settle) => {
    const close = send(query, server, settle);
    // After a stall of this process, timers run before sockets are read. A response that has arrived meanwhile must win.
    const timer = realTime.setTimeout(() => {
      realTime.setImmediate(() => {
        settle('ETIMEOUT');
      });
    }, server.timeoutMs);
    const cancel = (): void => {
      settle('ECANCELLED');
    };
    signal.addEventListener('abort', cancel);
    release = () => {
      signal.removeEventListener('abort', cancel);
      realTime.clearTimeout(timer);
      close();
    };
  }).finally(() => release?.());
}

/** Each query has a connected socket of its own. The kernel gives it a random port, and drops datagrams from other senders. */
const overUdp: Send = (query, { address, port, timeoutMs }, settle) => {
  const { createSocket } = process.getBuiltinModule('node:dgram');
  const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4');
  const check = (error: Error | null): void => {
    if (error !== null) settle('ECONNREFUSED');
  };
  const send = (): void => {
    socket.send(query, check);
  };
  let timer: NodeJS.Timeout | undefined;
  socket.on('error', check).on('message', (message) => {
    if (isResponseTo(query, message)) settle(message);
  });
  const start = (): void => {
    send();
    if (timeoutMs > RESEND_MS) timer = realTime.setTimeout(send, RESEND_MS);
  };
  socket.once('connect', start).connect(port, address);
  return () => {
    realTime.clearTimeout(timer);
    socket.off('connect', start).close();
  };
};

/** Over TCP, each message follows its length in two bytes. */
const overTcp: Send = (query, { address, port }, settle) => {
  const socket = process.getBuiltinModule('node:net').connect(port, address);
  const fail = (): void => {
    settle('ECONNREFUSED');
  };
  let received = Buffer.alloc(0);
  socket.on('error', fail).on('close', fail);
  socket.on('data', (chunk: Buffer) => {
    received = Buffer.concat([received, chunk]);
    const end = received.length < 2 ? Infinity : 2 + received.readUInt16BE(0);
    if (received.length < end) return;
    const message = received.subarray(2, end);
    settle(isResponseTo(query, message) ? message : 'EBADRESP');
  });
  socket.write(Buffer.concat([Buffer.of(query.length >> 8, query.length & 0xff), query]));
  return () => socket.destroy();
};
