/** The steps of the third stage of a start, after which a member can be opened on the data directory. `start.ts` has their order. */
import { errorOf, silentLogger, systemClock } from '@kv/base';
import { SelfRepair, type MemberConfig } from '@kv/member';
import { discover, expectedServerName } from '../../discovery/discover.js';
import type { JoinSettings } from '../../join/credentials.js';
import { checkAuditFile } from '../../logging/audit-file.js';
import { adoptEtcd, holdsEtcd } from '../adopt-etcd.js';
import { awaitBackupMount, checkBackupAddress } from '../backup.js';
import { prepareDataDir, type DataDirState } from '../data-dir.js';
import { requireLabel } from '../data-label.js';
import type { Following } from '../following.js';
import type { Joiner } from '../joiner.js';
import type { Promoter } from '../promoter.js';
import { systemResolver } from '../names.js';
import { initialStateHost, repairHost } from '../repair-host.js';
import { refuseMarkedDataDir } from '../second-founding.js';
import { refuseEtcdData } from '../standalone.js';
import { StartError } from '../start-error.js';
import { tracingPort } from '../tracing.js';
import { refuseSuperseded } from '../supersession-guard.js';
import { UpgradeWindow } from '../upgrade-window.js';
import type { Plan } from './decide.js';
import type { Host } from './host.js';

export interface Prepared {
  readonly plan: Plan;
  /** The member's settings, with the initial cluster that discovery has found. */
  readonly config: MemberConfig;
  readonly following: Following | undefined;
  readonly joiner: Joiner | undefined;
  readonly promoter: Joiner | Promoter | undefined;
  readonly repair: SelfRepair;
  readonly window: UpgradeWindow | undefined;
}

/** What a member reports until a step of its start has more to say. */
const FIRST_STEPS = {
  starting: 'it opens its store and reads its WAL',
  founding: 'it has no data, and asks the other members whether the cluster exists',
  joining: 'it has no data, and asks the other members about the cluster',
} satisfies Record<Plan['phase'], string>;

export async function checkLaterSettings({ options: { member, daemon } }: Host): Promise<void> {
  await checkBackupAddress(daemon);
  // The rest is opened before a join or a founding anyway, and the audit log may lie in a data directory that does not exist yet.
  if (!holdsEtcd(member.dataDir)) return;
  const tracing = await tracingPort(daemon, silentLogger);
  await tracing?.close(0);
  const { auditLog = '' } = daemon;
  try {
    if (auditLog !== '') checkAuditFile(auditLog);
  } catch (cause) {
    throw new StartError('discovery failed', errorOf(cause).message, { cause });
  }
}

export function listenToPeers({ listeners, peerHttp }: Host, promoter?: Joiner | Promoter): void {
  const http = promoter?.observe(peerHttp.listener) ?? peerHttp.listener;
  for (const listener of listeners.peer) listener.serve({ http });
}

/** The code for `--follow` is loaded only if the flag is set. */
export async function ensureFollowerStore(
  { options, report, peers, peerHttp }: Host,
  { settings, handed }: NonNullable<Plan['follow']>,
): Promise<Following> {
  const { member: config, daemon, logger, budgetBytes } = options;
  const { Following } = await import('../following.js');
  const following = new Following({
    config,
    follow: settings,
    listenClientUrls: daemon.listenClientUrls,
    logger,
    budgetBytes,
    daemon,
    report,
    network: peers,
    callers: () => peerHttp.callers,
  });
  await following.prepare(handed);
  return following;
}

export function checkLabel({ options: { member, dataLabel } }: Host, found: DataDirState): void {
  if (!dataLabel) return;
  requireLabel(member.dataDir, dataLabel, found);
  refuseSuperseded(member.dataDir, member.name);
}

export function refuseUnusableData({ options }: Host, { takeover }: Plan): void {
  refuseMarkedDataDir(options.member.dataDir);
  if (takeover === 'refuse') refuseEtcdData(options.member.dataDir);
}

/** Converts etcd's files if there are any, or completes an interrupted takeover. Returns what the directory holds afterwards. */
export function takeOverEtcd(
  { options, report, listeners }: Host,
  found: DataDirState,
): Promise<DataDirState> {
  return adoptEtcd(options, found, report, listeners.toPeers);
}

export function createDirectories({ options: { member, logger } }: Host): void {
  prepareDataDir(member.dataDir, member.walDir, logger);
}

export async function awaitBackup({ options, report }: Host, { phase }: Plan): Promise<void> {
  if (phase === 'starting') return;
  await awaitBackupMount(options, (progress) => {
    report({ phase, ...progress });
  });
}

/** A member that is being repaired goes on reporting that. */
export function reportPhase({ report }: Host, { phase, repair }: Plan): void {
  if (repair === undefined) report({ phase, reason: FIRST_STEPS[phase] });
}

/** The code for `--join` is loaded only if the flag is set. */
export async function loadJoiner(
  { options, peers, report }: Host,
  settings: JoinSettings,
): Promise<Joiner> {
  const { Joiner } = await import('../joiner.js');
  return new Joiner(settings, options, peers, options.logger, report);
}

export async function loadPromoter({ options, report }: Host): Promise<Promoter | undefined> {
  if (options.daemon.autoPromote !== true) return undefined;
  const { Promoter } = await import('../promoter.js');
  return new Promoter(options.member, options.logger, report);
}

/** Returns the member's settings, with the initial cluster that discovery has found if it runs. */
export async function discoverCluster(
  { options, report, listeners }: Host,
  plan: Plan,
): Promise<MemberConfig> {
  const { member: config, daemon, logger } = options;
  if (plan.discovery === 'warn') {
    logger.log(
      'warn',
      'discovery token is ignored since cluster already initialized; valid logs are found',
      { 'data-dir': config.dataDir },
    );
  }
  if (plan.discovery !== 'run') return config;
  const ports = { resolver: systemResolver, clock: systemClock, logger, report };
  const found = await discover(config, daemon.discovery, ports);
  const serverName = expectedServerName(daemon.discovery, found, daemon.peerTls);
  if (serverName !== undefined) listeners.toPeers?.expectServerName(serverName);
  return found;
}

/** Throws if the flags name a peer that is too old. The result later checks the peers that the store names. */
export async function refuseOldPeers(
  { network }: Host,
  plan: Plan,
  config: MemberConfig,
): Promise<UpgradeWindow | undefined> {
  const window = plan.checksPeerReleases ? new UpgradeWindow(network) : undefined;
  await window?.checkConfigured(config);
  return window;
}

/** Repairs the damage that the plan names, or completes an interrupted repair. The result later finds the identity of a member without a WAL. */
export async function repairDamage(
  { options, report, network, peerHttp }: Host,
  plan: Plan,
  config: MemberConfig,
): Promise<SelfRepair> {
  const { daemon, logger, whenMajorityWaits } = options;
  // An initial state is built only when all founders are there. Its password, snapshot or key may be deleted as soon as the member reports
  // that it has started, so such a founder must not report that early.
  const founding = plan.buildsInitialState
    ? initialStateHost(config, daemon, logger, report, options.supersedes)
    : { reportMajority: whenMajorityWaits };
  const host = { ...repairHost(config, daemon, peerHttp), ...founding, report };
  const repair = new SelfRepair(config, { logger, bootstrap: network, host });
  await repair.prepare(plan.repair);
  return repair;
}
