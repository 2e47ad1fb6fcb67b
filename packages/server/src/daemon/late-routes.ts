/**
 * The HTTP handler of the peer listeners. Until the member is loaded, it responds with 503 at once, so that another
 * starting member that queries this one does not wait for a timeout.
 */
import type { RequestListener } from 'node:http';

export class LateRoutes {
  #routes: RequestListener = (_, response) => {
    response.statusCode = 503;
    response.setHeader('Content-Type', 'text/plain; charset=utf-8');
    response.end('this member is not ready\n');
  };

  readonly listener: RequestListener = (request, response) => {
    this.#routes(request, response);
  };

  set(routes: RequestListener): void {
    this.#routes = routes;
  }
}
