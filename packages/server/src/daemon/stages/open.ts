/** The steps of the fourth stage of a start, which loads the member and connects it to the daemon. `start.ts` has their order. */
import type { ContinuousBackup } from '@kv/backup';
import { systemClock, type Logger } from '@kv/base';
import { findEngine, openStore } from '@kv/engine';
import { Member, noPeers, type MemberConfig, type MemberPorts, type Withdrawal } from '@kv/member';
import type { DaemonConfig } from '../../config/daemon-config.js';
import { peerRoutes } from '../../http/peer-routes.js';
import { openAuditFile } from '../../logging/audit-file.js';
import { clusterRoutes } from '../../peers/cluster-routes.js';
import type { Tracing } from '../../tracing/tracing.js';
import type { clientTransport } from '../../transport/client-transport.js';
import { backupPort, highestRevisionInBackup } from '../backup.js';
import { CopyAccess } from '../copy-access.js';
import { inUseError } from '../data-dir.js';
import { guardFounding } from '../second-founding.js';
import { engineSetAside } from '../set-aside.js';
import { StartError, codesOf } from '../start-error.js';
import { StoreReplaced } from '../store-replaced.js';
import type { SupersessionGuard } from '../supersession-guard.js';
import { guardSupersession, withSupersessionRoute } from '../supersession.js';
import { tracingPort } from '../tracing.js';
import { afterWithdrawal } from '../withdrawal.js';
import type { Host } from './host.js';
import type { StartOptions } from './options.js';
import type { Prepared } from './prepare.js';

export interface Loaded {
  readonly member: Member;
  readonly tracing: Tracing | undefined;
}

/** A loaded member, and the other objects that the daemon needs to serve it and to stop it. */
export interface Running extends Host, Loaded {
  readonly backup: ContinuousBackup | undefined;
  /** The last stage adds the transports on which it serves clients. */
  readonly transports: ReturnType<typeof clientTransport>[];
  readonly copy: CopyAccess;
  /** Ends the request for a repair that a withdrawn member makes. */
  readonly closing: AbortController;
  readonly supersession: SupersessionGuard | undefined;
  /** See `Daemon.failed`. */
  readonly failed: Promise<Error>;
  readonly withdrawn: Promise<Withdrawal>;
}

/** Opens the store and the WAL. If there is no WAL, the member first founds or joins its cluster, and then creates one. */
export async function loadMember(
  host: Host,
  { plan, config, joiner, repair }: Prepared,
): Promise<Loaded> {
  const { options, metrics, peers, network, users } = host;
  const { daemon, logger, collectYoungGarbage } = options;
  const { budget } = host.clients;
  const bootstrap = { ...network, decide: () => repair.decide(joiner) };
  const audit = auditPort(daemon, logger);
  const tracing = await tracingPort(daemon, logger);
  const member = await openMember(config, {
    logger,
    metrics,
    peers: plan.isStandalone ? noPeers : peers,
    bootstrap,
    ...users,
    ...audit,
    memory: options.memory,
    budget,
    highestRevision: () => highestRevisionInBackup(options),
    ...(collectYoungGarbage && { collectYoungGarbage }),
    ...(options.collectGarbage && { collectGarbage: options.collectGarbage }),
    openBackend: (path) =>
      openStore(path, {
        engine: engineFor(path, options),
        expectsCompression: options.member.compression === true,
      }),
  });
  return { member, tracing };
}

/** Without its source, a follower would serve ever older data. */
export async function refuseFollower(member: Member, dataDir: string): Promise<void> {
  if (!member.isFollowing()) return;
  await member.close();
  throw new StartError('failed to start', `data directory ${dataDir} belongs to a follower`, {
    hint: 'start it with --follow, even if the source is gone. It then serves reads, and can be promoted',
  });
}

export async function refuseOldPeers(member: Member, { window }: Prepared): Promise<void> {
  try {
    await window?.checkStored(member.peerApi, member.view().memberId);
  } catch (error) {
    await member.close();
    throw error;
  }
}

/** Attaches the follower, the peer routes with their guards, and the backup, and collects the ways in which the member can fail. */
export async function connectMember(
  host: Host,
  { config, following }: Prepared,
  { member, tracing }: Loaded,
): Promise<Running> {
  const { options, metrics, probes, peers, peerHttp, peerPorts: ports } = host;
  const { daemon } = options;
  const { memberId } = member.view();
  const outdated = following?.attach(member).then((handed) => new StoreReplaced(handed));
  const cluster = clusterRoutes(member.peerApi);
  const copy = new CopyAccess(member, daemon, following?.isStoreNew === true);
  const routes = copy.guardPeers(peerRoutes({ member, raft: peers.routes, cluster }));
  const guard =
    following === undefined && member.needsFoundingGuard()
      ? guardFounding(config.dataDir, memberId, member.peerApi, routes)
      : following?.guard(member, routes);
  peerHttp.set(guard?.listener ?? routes);
  const backup = await backupPort(options, member, metrics);
  const withdrawn = member.whenWithdrawn();
  const closing = new AbortController();
  const supersession = guardSupersession(host, member, backup?.target, closing.signal);
  if (supersession) peerHttp.set(withSupersessionRoute(supersession, guard?.listener ?? routes));
  const parts = { config, daemon, ports, peerHttp, backup, status: probes.waiting };
  const granted = withdrawn.then((withdrawal) =>
    afterWithdrawal(withdrawal, { ...parts, signal: closing.signal }),
  );
  const failed = Promise.race(
    [member.failed, granted, guard?.failed, supersession?.failed, outdated].flatMap((each) =>
      each ? [each] : [],
    ),
  );
  return {
    ...host,
    member,
    tracing,
    backup,
    copy,
    closing,
    supersession,
    failed,
    withdrawn,
    transports: [],
  };
}

export async function closeMember({ closing, copy, backup, member }: Running): Promise<void> {
  closing.abort();
  await copy.close(0);
  await backup?.close();
  await member.close();
}

/** Without `--storage-engine`, a store keeps its engine, also when a repair replaces it. */
function engineFor(path: string, { member, daemon }: StartOptions): DaemonConfig['storageEngine'] {
  if (daemon.storageEngine !== undefined || findEngine(path) !== undefined)
    return daemon.storageEngine;
  return engineSetAside(member.dataDir);
}

function auditPort(
  { auditLog = '', auditLogKeep }: DaemonConfig,
  logger: Logger,
): Pick<MemberPorts, 'audit'> {
  if (auditLog === '') return {};
  try {
    return { audit: openAuditFile(auditLog, { clock: systemClock, logger, keep: auditLogKeep }) };
  } catch (error) {
    const { message } = error instanceof Error ? error : new Error(String(error));
    throw new StartError('discovery failed', message, { cause: error });
  }
}

async function openMember(config: MemberConfig, ports: MemberPorts): Promise<Member> {
  try {
    return await Member.load(config, ports);
  } catch (error) {
    if (!codesOf(error).includes('MvccError.in-use')) throw error;
    throw inUseError(config.dataDir);
  }
}
