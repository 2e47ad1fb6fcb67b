/** A stream of lease renewals that moves to another member when its own freezes, stops or sends its clients away. */
import { KvError, type MessageStream } from '@kv/client/raw';
import { RpcCode } from '@kv/rpc';

type ByteStream = MessageStream<Uint8Array, Uint8Array>;

/**
 * Members respond to renewals in order, and a renewal is safe to repeat, so those without a response are sent again. The caller must bound
 * their number. After `movesMax` moves without any response, the reader gets the error.
 */
export async function openRenewalStream(
  open: () => Promise<ByteStream>,
  movesMax: number,
): Promise<ByteStream> {
  let stream = await open();
  const unanswered: Uint8Array[] = [];
  let end: 'finish' | 'cancel' | undefined;
  return {
    send(request) {
      unanswered.push(request);
      stream.send(request);
    },
    finish() {
      end ??= 'finish';
      stream.finish();
    },
    cancel() {
      end = 'cancel';
      stream.cancel();
    },
    async *[Symbol.asyncIterator]() {
      for (let moves = 0; ; moves++) {
        try {
          for await (const response of stream) {
            moves = 0;
            unanswered.shift();
            yield response;
          }
          return;
        } catch (error) {
          const isUnavailable = error instanceof KvError && error.grpcCode === RpcCode.unavailable;
          if (!isUnavailable || moves >= movesMax) throw error;
        }
        stream = await open();
        for (const request of unanswered) stream.send(request);
        if (end !== undefined) stream[end]();
      }
    },
  };
}
