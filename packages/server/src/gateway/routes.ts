/**
 * The routes of the JSON gateway. Each method lists its paths in its declaration in `@kv/member`; this file adds the tables that convert
 * its messages to and from JSON. Every route is a POST whose body is the request message.
 */
import { GATEWAY_METHODS } from '@kv/member';
import type { MethodKind } from '@kv/proto';
import { messageTable } from './json/message-table.js';
import type { MessageTable } from './json/message-table.js';

export interface GatewayRoute {
  /** The gRPC path of the method, such as `/etcdserverpb.KV/Put`. */
  readonly method: string;
  readonly kind: MethodKind;
  readonly request: MessageTable;
  readonly response: MessageTable;
}

/** The routes by HTTP path, such as `/v3/kv/put`. */
export const gatewayRoutes: ReadonlyMap<string, GatewayRoute> = new Map(
  [...GATEWAY_METHODS].map(([httpPath, { path, kind, request, response }]) => [
    httpPath,
    {
      method: path,
      kind,
      request: messageTable(request.name),
      response: messageTable(response.name),
    },
  ]),
);

/** The HTTP paths of the methods to which a client may send more than one message. */
export const BIDI_PATHS: readonly string[] = [...gatewayRoutes]
  .filter(([, { kind }]) => kind === 'bidi')
  .map(([path]) => path);
