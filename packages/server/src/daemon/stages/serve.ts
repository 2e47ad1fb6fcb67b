/** The steps of the last stage of a start, which runs the member and lets clients in. `start.ts` has their order. */
import { rmSync } from 'node:fs';
import { hexOf } from '@kv/base';
import { initialStateFolder } from '@kv/member';
import type { DaemonConfig } from '../../config/daemon-config.js';
import { handlersWith, type MemberHandlers } from '../../handlers.js';
import { grpcMetrics } from '../../http/grpc-metrics.js';
import { recordFile } from '../../join/record-file.js';
import { ThreadedListener } from '../../threads/threaded-listener.js';
import { clientCalls, clientTransport } from '../../transport/client-transport.js';
import type { Listener, ListenerServices } from '../../transport/listener.js';
import { refusingServices } from '../../transport/restriction.js';
import { writeHolder } from '../data-dir.js';
import { resumeLeaseTimes } from '../lease-times.js';
import { readyAlone, withoutNewMembers } from '../standalone.js';
import { warmUpWhile } from '../warm-up.js';
import type { Plan } from './decide.js';
import { recordRevocations } from '../revocation-record.js';
import type { Running } from './open.js';
import type { Prepared } from './prepare.js';

type ClientTransport = ReturnType<typeof clientTransport>;
type Services = Parameters<typeof clientCalls>[0];

/** What clients get over gRPC and over HTTP. */
export interface ClientApi {
  readonly services: Services;
  readonly handlers: MemberHandlers;
}

export function recordHolder({ options: { member } }: Running, plan: Plan): void {
  writeHolder(member.dataDir, member.advertiseClientUrls, plan.isStandalone);
}

/** The record is removed without `--join` too, because the flags may have changed since it was written. */
export function removeJoinRecord({ options }: Running): Promise<void> {
  return recordFile(options.member.dataDir).remove();
}

export function removeInitialState({ options }: Running): void {
  rmSync(initialStateFolder(options.member.dataDir), { recursive: true, force: true });
}

/** From here on, the member votes and acknowledges entries. */
export async function startMember({ member, probes }: Running, { phase }: Plan): Promise<void> {
  await member.start();
  probes.waiting.started(member, phase);
}

export function buildClientApi(running: Running, { isStandalone }: Plan): ClientApi {
  const { member: config, daemon, logger } = running.options;
  const { member } = running;
  const { maxRequestBytes } = config;
  const extensive = daemon.extensiveMetrics === true;
  const observe = grpcMetrics(running.metrics, { extensive });
  const offered = isStandalone ? withoutNewMembers(member.services) : member.services;
  const traced = running.tracing?.trace(offered) ?? offered;
  const { budget } = running.clients;
  const services = { services: traced, maxRequestBytes, observe, logger, budget };
  return { services, handlers: handlersOf(running, services) };
}

export function logListeners(running: Running): void {
  const { member: config, daemon, logger } = running.options;
  const view = running.member.view();
  logger.log('info', 'now serving peer/client/metrics', {
    'local-member-id': hexOf(view.memberId),
    'initial-advertise-peer-urls': config.initialAdvertisePeerUrls,
    'listen-peer-urls': textsOf(daemon.listenPeerUrls),
    'advertise-client-urls': config.advertiseClientUrls,
    'listen-client-urls': textsOf(daemon.listenClientUrls),
    'listen-metrics-urls': textsOf(daemon.listenMetricsUrls),
  });
  for (const { address } of running.listeners.peer) {
    logger.log('info', 'serving peer traffic', { address });
  }
}

/** Waits until the member is ready or has withdrawn, and rejects if it fails first. With `--join`, it has a learner promoted. */
export async function awaitReady(
  running: Running,
  { plan, config, promoter, repair }: Prepared,
): Promise<'ready' | 'withdrawn'> {
  const { member, withdrawn } = running;
  const { logger } = running.options;
  const ready = plan.isStandalone
    ? readyAlone(member, config.dataDir).then(() =>
        resumeLeaseTimes(member, config.dataDir, logger),
      )
    : member.ready;
  // A learner refuses most requests, so a member that is joining serves clients only once it is a voter.
  const promoted = Promise.resolve(promoter?.promote(member))
    .then(() => ready)
    .then(() => repair.noteReady());
  // A member that withdraws never becomes ready, but it must serve the client that saves its data.
  const waiting = Promise.race([running.failed, promoted, withdrawn]);
  const isRestart = plan.phase === 'starting';
  const warm = running.options.warmsUp
    ? warmUpWhile(waiting, { member, logger, isRestart })
    : undefined;
  const outcome = await waiting;
  if (outcome instanceof Error) throw outcome;
  // Old members that boot together have a quorum at once, so they must look for the record of a recovery before they accept a write.
  const late = Promise.all([warm, running.supersession?.hasLooked]);
  const lateFailure = await Promise.race([running.failed, late]);
  if (lateFailure instanceof Error) throw lateFailure;
  if (outcome !== undefined) return 'withdrawn';
  running.supersession?.publish();
  recordRevocations(running);
  return 'ready';
}

/** Decides who may use a follower, or a member of a cluster that was promoted from one. */
export function protectCopy({ copy }: Running): Promise<void> {
  return copy.start();
}

export function admitClients(
  running: Running,
  { services, handlers }: ClientApi,
  outcome: 'ready' | 'withdrawn',
): void {
  const { daemon, logger } = running.options;
  running.probes.waiting.serving();
  if (outcome === 'ready') logger.log('info', 'ready to serve client requests');
  serveListeners(running, services, handlers);
  followHealth(running);
  running.copy.serveOwner(services.services, (owned) => {
    const served = { ...services, services: owned };
    const { client: handler, upgrade } = handlersOf(running, served);
    const transport = clientTransport({ ...served, kind: 'http2', daemon, handler });
    running.transports.push(transport);
    return { transport, handler, ...(upgrade && { upgrade }) };
  });
}

function followHealth({ member, listeners }: Running): void {
  const update = (): void => {
    for (const listener of listeners.client) listener.setAside(member.health().isAside);
  };
  member.onHealthChange(update);
  update();
}

function serveListeners(
  running: Running,
  services: Services,
  { client: handler, upgrade, webSocket }: MemberHandlers,
): void {
  const { daemon, logger, transport: kind } = running.options;
  const split = running.listeners.clientHttp.length > 0;
  const open = (parts: Partial<Parameters<typeof clientTransport>[0]>): ClientTransport => {
    const opened = clientTransport({ ...services, kind, daemon, ...parts });
    running.transports.push(opened);
    return opened;
  };
  const transport = open(split ? {} : { handler });
  const http = { handler, ...(upgrade && { upgrade }) };
  const { restriction } = running.copy;
  const restricted = (served: ListenerServices): ListenerServices => {
    const offered = { ...services, daemon, ...(served.handler && { handler }) };
    return { ...served, refusing: restriction && refusingServices(restriction, offered) };
  };
  const threaded = {
    restriction,
    ...services,
    daemon,
    isTimed: daemon.extensiveMetrics === true,
    ...(split ? {} : { client: handler, ...(webSocket && { webSocket }) }),
  };
  for (const listener of running.listeners.client) {
    if (listener instanceof ThreadedListener) listener.serve(threaded);
    else listener.serve(restricted(split ? { transport } : { transport, ...http }));
    const traffic = split ? 'grpc' : 'grpc+http';
    logger.log('info', servingText(listener), { traffic, address: listener.address });
  }
  for (const listener of running.listeners.clientHttp) {
    // These listeners serve only HTTP, but must accept HTTP/2 as well. So they get a transport that has no gRPC
    // services.
    listener.serve(
      restricted({ ...http, transport: open({ services: [], handler, kind: 'http2' }) }),
    );
    logger.log('info', servingText(listener), { traffic: 'http', address: listener.address });
  }
}

function handlersOf(running: Running, served: Services): MemberHandlers {
  const { member: config, daemon, logger, findConsole, readConsole } = running.options;
  const { member } = running;
  const { budget } = running.clients;
  return handlersWith(running.probes, {
    member,
    calls: clientCalls(served),
    isRestricted: running.copy.isRestricted,
    metrics: running.metrics,
    daemon,
    logger,
    advertisedUrls: config.advertiseClientUrls,
    budget,
    ...(running.backup && { backup: running.backup }),
    ...(findConsole && { findConsole }),
    ...(readConsole && { readConsole }),
  });
}

const textsOf = (urls: DaemonConfig['listenPeerUrls']): readonly string[] =>
  urls.map(({ text }) => text);

const servingText = ({ secure }: Pick<Listener, 'secure'>): string =>
  secure
    ? 'serving client traffic securely'
    : 'serving client traffic insecurely; this is strongly discouraged!';
