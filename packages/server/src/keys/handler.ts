/**
 * The plain HTTP API for keys, meant for curl, scripts and browsers: `/kv/<key>` is a resource whose body is the key's
 * value. It calls the gRPC services in the process, so the same permissions, quotas and limits apply.
 */
import type { MemoryBudget } from '@kv/load';
import { RpcError } from '@kv/rpc';
import { OWN_METHODS } from '../http/access.js';
import type { HttpHandler, HttpReply, HttpRequest } from '../http/exchange.js';
import { replyText } from '../http/answers.js';
import { Pacer } from '../http/pacer.js';
import { ReplyWithFields } from '../http/reply-with-fields.js';
import { Caller } from './caller.js';
import type { Calls } from './caller.js';
import { replyEvents } from './events.js';
import { replyLines, replyValue } from './read.js';
import { refuse } from './refusals.js';
import { badRequest, parseTarget } from './target.js';
import { put, remove } from './write.js';

export interface KeysOptions {
  readonly calls: Calls;
  readonly valueBytesMax: number;
  readonly budget?: MemoryBudget | undefined;
}

export function keysHandler(options: KeysOptions): HttpHandler {
  return async (request, given) => {
    const reply = new ReplyWithFields(given, {});
    const pacer = new Pacer(request, reply, options.budget);
    try {
      await serve(options, request, reply, pacer);
    } catch (error) {
      // If the response has already started, rethrow. It is then cut off, so that the client can tell that it is
      // incomplete.
      if (!(error instanceof RpcError) || reply.started) throw error;
      refuse(reply, error);
    } finally {
      pacer.close();
    }
  };
}

async function serve(
  options: KeysOptions,
  request: HttpRequest,
  reply: HttpReply,
  pacer: Pacer,
): Promise<void> {
  const { method, path, query } = request;
  const isRead = method === 'GET' || method === 'HEAD';
  if (!isRead && method !== 'PUT' && method !== 'DELETE') {
    const text = `${method} is not supported for keys: GET reads, PUT writes the body, DELETE deletes\n`;
    replyText(reply, 405, text, { Allow: OWN_METHODS });
    return;
  }
  const target = parseTarget(path, query);
  // Reject `watch`, `revision` and `limit` in a write. Ignoring one could change other keys than the client intended.
  if (!isRead && (target.isWatch || target.revision > 0n || target.limit > 0n)) {
    throw badRequest(
      `watch, revision and limit are for GET. To make a ${method} depend on a revision, send If-Match`,
    );
  }
  const caller = await Caller.of(options.calls, request);
  const exchange = { caller, target, request, reply, pacer };
  if (method === 'PUT') await put(exchange, options.valueBytesMax);
  else if (method === 'DELETE') await remove(exchange);
  else if (target.isWatch) await replyEvents(exchange);
  else if (target.isPrefix) await replyLines(exchange);
  else await replyValue(exchange);
}
