/**
 * The HTTP handler of the peer listeners. Until the member is loaded, it responds with 503 at once, so that another
 * starting member that queries this one does not wait for a timeout.
 */
import type { RequestListener } from 'node:http';
import { mayBeFromWebPage } from '../http/origins.js';
import { HEADER_RELEASE, peerUrlsOf } from '../peers/headers.js';
import { PACKAGE_VERSION } from '../peers/release-version.js';

const CALLERS_MAX = 64;

export class LateRoutes {
  readonly #early = new Map<string, string>();
  readonly #callers = new Set<string>();

  #routes: RequestListener = ({ url = '', headers }, response) => {
    for (const peerUrl of url.startsWith('/raft') ? peerUrlsOf(headers) : []) {
      if (this.#callers.size < CALLERS_MAX) this.#callers.add(peerUrl);
    }
    const text = this.#early.get(url);
    response.statusCode = text === undefined ? 503 : 200;
    response.setHeader('Content-Type', 'text/plain; charset=utf-8');
    response.end(text ?? 'this member is not ready\n');
  };

  readonly listener: RequestListener = (request, response) => {
    response.setHeader(HEADER_RELEASE, PACKAGE_VERSION);
    // A peer can read and change all data, and no web page has a reason to act as one.
    if (mayBeFromWebPage(request.headers)) {
      response.writeHead(403, { 'Content-Type': 'text/plain; charset=utf-8', Connection: 'close' });
      response.end('web pages may not use the peer URLs: use a client URL\n');
    } else this.#routes(request, response);
  };

  /** The peer URLs of the members that tried to send Raft messages before this member was loaded. */
  get callers(): readonly string[] {
    return [...this.#callers];
  }

  /** Responds with a fixed text at this path until the member is loaded. */
  serveEarly(path: string, text: string): void {
    this.#early.set(path, text);
  }

  set(routes: RequestListener): void {
    this.#routes = routes;
  }
}
