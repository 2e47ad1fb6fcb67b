/** Decides how a member that has stepped aside refuses a request to the JSON gateway. */
import type { HttpReply, HttpRequest } from '../http/exchange.js';

/**
 * Whether the client does better with status 503 than with a closed connection. A web page must learn that its write had no effect, and curl
 * shows the reason to a person and repeats only such a failure under `--retry`. Libraries that know several members, such as Patroni's
 * up to 4.1.0, take the next one only when a connection fails, and take any error response for the cluster's verdict.
 */
export function readsRefusals({ headers }: HttpRequest): boolean {
  const isFetch = headers['origin'] !== undefined || headers['sec-fetch-mode'] !== undefined;
  return isFetch || headers['user-agent']?.startsWith('curl/') === true;
}

/** Ends the request without a response, or without the rest of it. */
export function hangUp(reply: HttpReply, hasStarted: boolean): void {
  // The head is never sent. An I/O thread would report a request that is aborted before its head as an error.
  if (!hasStarted) reply.start(503, {});
  reply.abort?.();
}
