/** Divides the requests that arrive at the peer URLs among their handlers. */
import type { RequestListener } from 'node:http';
import { silentLogger } from '@kv/base';
import { requestListener, targetOf } from './http1.js';
import { cleanPath, redirect } from './paths.js';
import { versionHandler } from './routes.js';
import type { VersionSource } from './routes.js';

export interface PeerSources {
  readonly member: VersionSource;
  /** Serves the paths below `/raft`, which carry Raft messages between members. */
  readonly raft: RequestListener;
  /** Serves all other requests between members, such as lease renewals and the member list. */
  readonly cluster: RequestListener;
}

/** Returns the request listener for the peer URLs, which serves the requests of other members. */
export function peerRoutes(sources: PeerSources): RequestListener {
  const version = requestListener(versionHandler(sources.member), silentLogger);
  const toCleanPath = requestListener((request, reply) => {
    redirect(request, reply, cleanPath(request.path));
  }, silentLogger);
  return (request, response) => {
    const { path } = targetOf(request.url ?? '/');
    if (cleanPath(path) !== path) toCleanPath(request, response);
    else if (path === '/raft' || path.startsWith('/raft/')) sources.raft(request, response);
    else if (path === '/version') version(request, response);
    else sources.cluster(request, response);
  };
}
