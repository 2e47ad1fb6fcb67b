/** Builds the parts that the Lock and Election services share. Both are implemented by in-process calls to the member's other services. */
import { errorOf } from '@kv/base';
import { InProcessCalls, type Service } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import { AbandonedPositions } from './abandoned-positions.js';
import type { LockServiceParts } from './lock-service.js';

/** An in-process stream applies backpressure to its handler once this many response bytes are unread. */
const BUFFERED_BYTES_PER_CALL_MAX: number = 64 * 1024;

/** `services` are the services to call. They must check the caller's permissions, because Lock and Election do not. */
export function assembleLockParts(
  { ports, signal, replica, state }: MemberContext,
  services: readonly Service[],
): LockServiceParts {
  const { budget, clock, logger } = ports;
  const calls = new InProcessCalls({
    budget,
    services,
    limits: {
      receiveMessageBytesMax: Infinity,
      bufferedBytesPerCallMax: BUFFERED_BYTES_PER_CALL_MAX,
    },
    onHandlerError: (method, error) => {
      logger.log('error', 'a handler failed', { method, error: errorOf(error) });
    },
  });
  const { auth } = state;
  const abandoned = new AbandonedPositions({ proposer: replica.proposer, auth, clock, signal });
  return { calls, abandoned, budget };
}
