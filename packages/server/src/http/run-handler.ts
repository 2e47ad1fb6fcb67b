/** Runs an HTTP handler for one request, over any HTTP version. An exception in the handler fails only that request. */
import { errorOf, type Logger } from '@kv/base';
import { RpcError } from '@kv/rpc';
import { replyText } from './answers.js';
import type { HttpHandler, HttpReply, HttpRequest } from './exchange.js';

/**
 * An `HttpReply` with the additional properties that only the protocol adapters (HTTP/1.1, HTTP/2) and `runHandler`
 * use.
 */
export interface CarriedReply extends HttpReply {
  readonly started: boolean;
  /** Ends the response in such a way that the client can tell that it is incomplete. */
  cut(): void;
}

export async function runHandler(
  handler: HttpHandler,
  request: HttpRequest,
  reply: CarriedReply,
  logger: Logger,
): Promise<void> {
  try {
    await handler(request, reply);
  } catch (error) {
    // After the client has disconnected, handlers fail with all kinds of errors. Those are not worth logging.
    if (request.signal.aborted) return;
    const { message, stack } = errorOf(error);
    const { method } = request;
    // Truncate the path for the log, because it can be a megabyte long.
    const path = request.path.slice(0, 256);
    if (error instanceof RpcError) {
      // The member abandoned the request, for instance because the client read too slowly. That is not a bug in the
      // handler.
      const fields = { method, path, 'remote-addr': request.remoteAddress, error: message };
      logger.log('warn', 'abandoned an HTTP request', fields);
      if (reply.started) reply.cut();
      else replyText(reply, 503, `${message}\n`);
      return;
    }
    logger.log('error', 'an HTTP handler failed', { method, path, error: message, where: stack });
    if (reply.started) reply.cut();
    else replyText(reply, 500, 'Internal Server Error\n');
  }
}
