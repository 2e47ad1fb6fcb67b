/**
 * Error responses to peers, in the format of Go's `http.Error`. Both etcd and this implementation compare their text.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

export function refuse(response: ServerResponse, status: number, text: string): void {
  if (response.headersSent) {
    response.destroy();
    return;
  }
  response.statusCode = status;
  response.setHeader('Content-Type', 'text/plain; charset=utf-8');
  response.setHeader('X-Content-Type-Options', 'nosniff');
  response.end(`${text}\n`);
}

export function refuseMethod(response: ServerResponse, allowed: 'GET' | 'POST'): void {
  response.setHeader('Allow', allowed);
  refuse(response, 405, 'Method Not Allowed');
}

/**
 * Refuses a request and discards the rest of its body. Otherwise the sender could block in its upload and never read
 * the response that tells it to stop.
 */
export function refuseUpload(
  request: IncomingMessage,
  response: ServerResponse,
  status: number,
  text: string,
): void {
  refuse(response, status, text);
  request.resume();
}
