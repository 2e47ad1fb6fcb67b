/**
 * Restricts a listener to the user who runs this process and to clients with a certificate. The decision is made for each connection
 * before any request is read, and a refused connection gets services of its own. So a new route or method is closed to it by default.
 */
import { statSync } from 'node:fs';
import type { Socket } from 'node:net';
import { dirname } from 'node:path';
import { TLSSocket } from 'node:tls';
import { system } from '@kv/base/system';
import { RpcCode, RpcError } from '@kv/rpc';
import type { Method, Service, Transport, UnaryCall } from '@kv/rpc';
import type { HttpHandler } from '../http/exchange.js';
import { http2ClientTransport, type ClientTransportOptions } from './http2-client-transport.js';
import { SocketOwners } from './socket-owner.js';

/** It can be sent to an I/O thread. */
export interface Restriction {
  /** Its only element is 1 while the restriction applies. The I/O threads share its memory. */
  readonly isOn: Int32Array;
  /** The message for a refused client. */
  readonly refusal: string;
}

/** What a listener serves to the connections that a restriction refuses. The listener stops the transport. */
export interface RefusingServices extends Pick<Restriction, 'isOn'> {
  readonly transport: Transport;
  readonly handler: HttpHandler;
}

/** Probes and monitoring keep working, because these show no key or value. */
const PUBLIC_PATH = /^\/(health|metrics|version|_kv\/waiting|(livez|readyz)(\/\w+)?)$/;
const PUBLIC_SERVICE = 'grpc.health.v1.Health';

/** `served` describes what the listener serves to the clients that it admits. */
export function refusingServices(
  { isOn, refusal }: Restriction,
  served: ClientTransportOptions,
): RefusingServices {
  const code = RpcCode.permissionDenied;
  const fail = (call: Pick<UnaryCall, 'fail'>): void => {
    call.fail(new RpcError(code, refusal));
  };
  const refusing = ({ name, methods }: Service): Service => ({
    name,
    methods: Object.fromEntries<Method>(
      Object.entries(methods).map(([key, method]) => [key, { ...method, handler: fail }]),
    ),
  });
  const handler: HttpHandler = (request, reply) => {
    if (served.handler && PUBLIC_PATH.test(request.path)) return served.handler(request, reply);
    reply.start(403, { 'Content-Type': 'application/json' });
    reply.end(`${JSON.stringify({ code, message: refusal })}\n`);
  };
  const services = served.services.map((each) =>
    each.name === PUBLIC_SERVICE ? each : refusing(each),
  );
  return { isOn, handler, transport: http2ClientTransport({ ...served, services, handler }) };
}

const owners = new SocketOwners();

/** Node cannot ask who has connected to a Unix socket. But only its owner can if others may not write to it or enter its folder. */
function isPrivate(path: string): boolean {
  if (!system.hasFileModes) return false;
  try {
    return (statSync(path).mode & 0o022) === 0 || (statSync(dirname(path)).mode & 0o011) === 0;
  } catch {
    return false;
  }
}

/**
 * Whether a restricted listener admits a connection. `path` is that of a Unix socket. Without a `trustedCaFile`, a listener may verify
 * certificates with the CAs of the system, from which anybody can get one. Never rejects.
 */
export async function isAdmitted(
  socket: Socket,
  trustedCaFile: string,
  path: string | undefined,
): Promise<boolean> {
  if (trustedCaFile !== '' && socket instanceof TLSSocket && socket.authorized) return true;
  return path === undefined ? await owners.isOwn(socket) : isPrivate(path);
}
