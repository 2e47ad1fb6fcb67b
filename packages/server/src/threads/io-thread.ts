/** Internal entry point. An I/O thread (`--io-threads`). It owns a listening socket, handles TLS, HTTP and HTTP/2, and forwards each call to the main thread. It also reads the values of large lists. */
import { getHeapStatistics } from 'node:v8';
import { workerData } from 'node:worker_threads';
import type { MessagePort } from 'node:worker_threads';
import type { Logger } from '@kv/base';
import { ThreadBudget } from '@kv/load';
import { responsePlanReader } from '@kv/mvcc/response-plan';
import { CallForwarder } from '@kv/rpc';
import type { ServiceDescription, Transport } from '@kv/rpc';
import { notifyOwner, serveRequests } from '@kv/threads/worker';
import { invariant } from '@kv/wire';
import { webSocketListener } from '../gateway/websocket.js';
import type { HttpHandler } from '../http/exchange.js';
import { http2ClientTransport, warmUpTransport } from '../transport/http2-client-transport.js';
import { Listener } from '../transport/listener.js';
import { refusingServices } from '../transport/restriction.js';
import { forwardedHandler, HTTP_SERVICE, SWITCHING_PROTOCOLS } from './http-calls.js';
import type { HttpTarget } from './http-calls.js';
import type { BoundAddress, IoRequest, LogNotice, ServingSetup, ThreadSetup } from './protocol.js';
import { MAJOR_GROWTH_BYTES, limitDeadBuffers } from './dead-buffers.js';

/** With a share of the memory budget up to this size (a heap of about 384 MiB), the thread forces garbage collections. */
const LITTLE_BUDGET_BYTES = 64 * 1024 * 1024;

/** The thread collects more often once the process is this many times as large as its heap limit. */
const COLLECT_ABOVE_HEAP_LIMITS = 1.4;

const { listener: options, isDebugging, budget: shared } = workerData as ThreadSetup;
const budget = shared && new ThreadBudget(shared.port, shared.limitBytes);
if (shared !== undefined && shared.limitBytes <= LITTLE_BUDGET_BYTES) {
  const residentBytes = COLLECT_ABOVE_HEAP_LIMITS * getHeapStatistics().heap_size_limit;
  // This thread's heap is small, so its full collections are cheap and can come sooner than those of the main thread.
  limitDeadBuffers({ majorGrowthBytes: MAJOR_GROWTH_BYTES / 2, residentBytes });
}
const logger: Logger = {
  enabled: (level) => level !== 'debug' || isDebugging,
  log(level, message, fields) {
    if (logger.enabled(level)) notifyOwner({ level, message, fields } satisfies LogNotice);
  },
};

/** The listening socket; undefined until `listen` has succeeded. */
let opened: Listener | undefined;
/** The transport and its link to the main thread; undefined until the request `serve` has arrived. */
let serving: { readonly transport: Transport; readonly forwarder: CallForwarder } | undefined;

/** The link over which probes reach the main thread before `serve` has arrived. */
let probes: CallForwarder | undefined;

function serveProbes(
  listener: Listener,
  services: readonly ServiceDescription[],
  port: MessagePort,
): void {
  probes = new CallForwarder({ port, services, isTimed: false });
  const method = probes.services[0]?.methods['client'];
  invariant(method?.type === 'stream', 'the main thread has a handler for probes');
  listener.serveProbes(forwardedHandler(method.handler));
}

function serve(listener: Listener, setup: ServingSetup, port: MessagePort): void {
  const { services, isTimed, webSocketBytesMax, maxRequestBytes, daemon } = setup;
  const forwarder = new CallForwarder({
    port,
    services,
    isTimed,
    budget,
    readPlan: responsePlanReader(),
  });
  const web = forwarder.services.find(({ name }) => name === HTTP_SERVICE)?.methods ?? {};
  const handlerOf = (target: HttpTarget): HttpHandler | undefined => {
    const method = web[target];
    return method?.type === 'stream' ? forwardedHandler(method.handler) : undefined;
  };
  const [handler, gateway, admission] = [
    handlerOf('client'),
    handlerOf('gateway'),
    handlerOf('admission'),
  ];
  const served = {
    services: forwarder.services.filter(({ name }) => name !== HTTP_SERVICE),
    maxRequestBytes,
    daemon,
    logger,
    waitingMethods: setup.waitingMethods,
    observe: forwarder.observe,
    budget,
    ...(handler && { handler }),
  };
  const transport = http2ClientTransport(served, forwarder.backlog);
  const refusing = setup.restriction && refusingServices(setup.restriction, served);
  serving = { transport, forwarder };
  const upgrade =
    gateway &&
    admission &&
    webSocketListener({
      gateway,
      logger,
      budget,
      guard: (next) => admitted(admission, next),
      messageBytesMax: webSocketBytesMax,
      bidiPaths: setup.bidiPaths,
    });
  listener.serve({ transport, refusing, ...(handler && { handler }), ...(upgrade && { upgrade }) });
}

/** Asks the main thread whether a client may open a WebSocket before `next` runs. If the main thread refuses, the client gets its response. */
const admitted =
  (admission: HttpHandler, next: HttpHandler): HttpHandler =>
  async (request, reply) => {
    const outcome = { isAdmitted: false };
    await admission(request, {
      start(status, headers) {
        outcome.isAdmitted = status === SWITCHING_PROTOCOLS;
        if (!outcome.isAdmitted) reply.start(status, headers);
      },
      write: (chunk) => outcome.isAdmitted || reply.write(chunk),
      drained: () => reply.drained(),
      end(chunk) {
        if (!outcome.isAdmitted) reply.end(chunk);
      },
    });
    if (outcome.isAdmitted) await next(request, reply);
  };

async function listen(): Promise<BoundAddress> {
  opened = await Listener.open({ ...options, logger, ...(budget && { budget }) });
  // Start the JIT warm-up only after the reply was sent to the main thread, so that it does not delay the start of the
  // daemon.
  setImmediate(() => void warmUpTransport());
  return { address: opened.address, port: opened.port };
}

async function close(graceMs: number): Promise<void> {
  await Promise.all([opened?.close(graceMs), serving?.transport.stop(graceMs)]);
  serving?.forwarder.close();
  probes?.close();
}

serveRequests((request: IoRequest) => {
  switch (request.type) {
    case 'listen':
      return listen();
    case 'serve-probes':
      invariant(opened !== undefined, 'an I/O thread listens before it serves probes');
      serveProbes(opened, request.services, request.port);
      return undefined;
    case 'serve':
      invariant(opened !== undefined, 'an I/O thread listens before it serves');
      serve(opened, request.setup, request.port);
      return undefined;
    case 'set-aside':
      opened?.setAside(request.isAside);
      return undefined;
    case 'close':
      return close(request.graceMs);
  }
});
