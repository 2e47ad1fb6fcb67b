/** Short HTTP responses that all listeners use. They match those of Go's net/http, because scripts compare the text. */
import type { HttpHandler, HttpReply } from './exchange.js';

/** Sends a plain-text response. Callers end the text of an error response with a newline, as Go does. */
export function replyText(
  reply: HttpReply,
  status: number,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  reply.start(status, {
    'Content-Type': 'text/plain; charset=utf-8',
    'X-Content-Type-Options': 'nosniff',
    ...headers,
  });
  reply.end(text);
}

export function replyJson(reply: HttpReply, text: string): void {
  reply.start(200, { 'Content-Type': 'application/json' });
  reply.end(text);
}

export const notFound: HttpHandler = (_, reply) => {
  replyText(reply, 404, '404 page not found\n');
};

/** Wraps a handler so that every method other than GET is refused with status 405. */
export function onlyGet(handler: HttpHandler): HttpHandler {
  return (request, reply) => {
    if (request.method === 'GET') return handler(request, reply);
    replyText(reply, 405, 'Method Not Allowed\n', { Allow: 'GET' });
  };
}
