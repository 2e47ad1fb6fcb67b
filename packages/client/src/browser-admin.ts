/** Gives a browser client the parts for administration that the client for Node has as properties. */
import { services as allServices } from '@kv/proto';
import type { Client } from './browser-client.js';
import { wrongArgument } from './calls/arguments.js';
import { RawClient } from './calls/raw.js';
import { AuthClient } from './cluster/auth.js';
import { ClusterClient } from './cluster/cluster.js';
import { MaintenanceClient } from './cluster/maintenance.js';
import { addAdminRoutes } from './transport/gateway/admin-routes.js';

// Because of this call, package.json lists this module under `sideEffects`.
addAdminRoutes();

/** The descriptors of all methods, for `client.raw`. */
export const services: typeof allServices = allServices;

/** The administration APIs that `adminOf` returns. */
export interface Admin {
  readonly auth: AuthClient;
  readonly cluster: ClusterClient;
  readonly maintenance: MaintenanceClient;
}

/**
 * Returns the administration APIs for a browser client: `await adminOf(client).cluster.members()`. They use the
 * client's endpoints and login, and need not be closed. Throws `TypeError` if `client` is not a client.
 */
export function adminOf(client: Pick<Client, 'raw'>): Admin {
  const raw: unknown = (client as Client | undefined)?.raw;
  if (!(raw instanceof RawClient)) throw wrongArgument('client', 'an open client', client);
  return {
    auth: new AuthClient(raw),
    cluster: new ClusterClient(raw),
    maintenance: new MaintenanceClient(raw),
  };
}
