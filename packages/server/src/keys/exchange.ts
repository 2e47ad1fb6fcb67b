/** The context that the handlers below `/kv/` get for one request. */
import type { HttpReply, HttpRequest } from '../http/exchange.js';
import type { Pacer } from '../http/pacer.js';
import type { Caller } from './caller.js';
import type { KeyTarget } from './target.js';

export interface KeyExchange {
  readonly caller: Caller;
  readonly target: KeyTarget;
  readonly request: HttpRequest;
  readonly reply: HttpReply;
  readonly pacer: Pacer;
}

/**
 * Ends the response to a HEAD request whose body length is unknown. Without the empty write, the response would have
 * `Content-Length: 0`.
 */
export function endWithoutLength(reply: HttpReply): void {
  reply.write('');
  reply.end();
}
