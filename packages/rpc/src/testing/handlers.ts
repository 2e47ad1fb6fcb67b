/** The handlers that many checks serve. */
import type { StreamCall, UnaryCall } from '../server/handler.js';
import { bytes, deferred } from './deferred.js';

export function echo(call: UnaryCall): void {
  call.reply(call.request.slice());
}

export function replyEmpty(call: UnaryCall): void {
  call.reply(bytes(''));
}

export function endAtHalfClose(call: StreamCall): void {
  call.onHalfClose(() => {
    call.end();
  });
}

export function echoStream(call: StreamCall): void {
  call.onMessage((message) => {
    call.write(message.slice());
  });
  endAtHalfClose(call);
}

/** Notes each call and each cancellation. */
export function recorder(): {
  readonly started: Promise<UnaryCall | StreamCall>;
  readonly cancelled: Promise<void>;
  readonly count: () => number;
  readonly handler: (call: UnaryCall | StreamCall) => void;
} {
  const started = deferred<UnaryCall | StreamCall>();
  const cancelled = deferred();
  let count = 0;
  return {
    started: started.promise,
    cancelled: cancelled.promise,
    count: () => count,
    handler(call) {
      call.onCancel(() => {
        count += 1;
        cancelled.resolve();
      });
      started.resolve(call);
    },
  };
}
