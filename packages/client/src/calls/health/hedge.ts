/**
 * Repeats a read on a new connection while the first attempt is still open. A connection that a NAT or a VPN has dropped looks exactly like a slow
 * server. Cancelling the first attempt would starve reads that need most of their time limit, so both run and the first response is used.
 */
import type { Channel } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import type { Timer } from '../clock.js';
import { DeadlineReached } from '../deadline.js';

/** A second connection to an endpoint. The borrower must call `release` exactly once. */
export interface Spare {
  readonly channel: Channel;
  release(): void;
}

export interface Hedge {
  /** Starts the timer at which the first attempt has run alone for long enough. */
  readonly whenOverdue: (callback: () => void) => Timer;
  readonly signal: AbortSignal;
  /** Lends another connection to the same endpoint; undefined if the first is known to be alive. */
  readonly spare: () => Spare | undefined;
}

/** The codes with which any member would reject the request. The caller acts on them, for example by renewing its token. */
const REJECTIONS: readonly number[] = [
  RpcCode.unauthenticated,
  RpcCode.permissionDenied,
  RpcCode.invalidArgument,
  RpcCode.outOfRange,
];

const isRejection = (error: unknown): error is StatusError =>
  error instanceof StatusError && !error.isLocal && REJECTIONS.includes(error.grpcCode);

/** Settles as the read on `channel` does, unless the second one succeeds or is rejected before. */
export async function hedgedRead(
  channel: Channel,
  read: (channel: Channel, signal: AbortSignal) => Promise<Uint8Array>,
  { whenOverdue, signal, spare }: Hedge,
): Promise<Uint8Array> {
  const first = new AbortController();
  const onAbort = (): void => {
    first.abort(signal.reason);
  };
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  let over: AbortController | undefined;
  const second: { spare?: Spare; response?: Uint8Array | StatusError } = {};
  const repeat = async (): Promise<void> => {
    const lent = spare();
    if (lent === undefined) return;
    second.spare = lent;
    over = new AbortController();
    await lent.channel.whenReady(over.signal);
    second.response = await read(lent.channel, over.signal).catch((error: unknown) => {
      if (isRejection(error)) return error;
      throw error;
    });
    // With this reason the transport stops using the first connection, if it has received nothing on it since the read began.
    first.abort(new DeadlineReached('the read was answered on a new connection'));
  };
  const timer = whenOverdue(() => {
    repeat().catch(() => undefined);
  });
  try {
    return await read(channel, first.signal);
  } catch (error) {
    if (second.response instanceof StatusError) throw second.response;
    if (second.response !== undefined) return second.response;
    throw error;
  } finally {
    timer.cancel();
    signal.removeEventListener('abort', onAbort);
    over?.abort();
    second.spare?.release();
  }
}
