/**
 * Builds the configuration objects of the member and of the daemon from valid flag values. Most of their fields are
 * copied from a single flag (see `fields.ts`). This file adds the ones that depend on several flags.
 */
import { toMs } from '@kv/base';
import { defaultMemberConfig, parseInitialCluster } from '@kv/member';
import type { AutoCompaction, MemberConfig } from '@kv/member';
import type { Discovery } from '../discovery/discover.js';
import { servesConsole } from './console.js';
import type { DaemonConfig } from './daemon-config.js';
import type { Derived } from './derived.js';
import { effectiveGates } from './feature-gates.js';
import type { ConfigFields } from './fields.js';
import { followConfig, FOLLOWER_TIMES_MS } from './follow.js';
import { initialStateConfig } from './founding.js';
import { isJoiningFounder, joinSettings, repairLogin } from './join.js';
import type { Settings } from './settings.js';
import { startFields } from './start-fields.js';
import { clientAutoTls, peerAutoTls } from './tls.js';
import { parseRetention } from './validate.js';

export function memberConfig(
  settings: Settings,
  fields: ConfigFields,
  derived: Derived,
): MemberConfig {
  const members = parseInitialCluster(derived.initialCluster);
  const gates = effectiveGates(settings.gates);
  const config: MemberConfig = {
    ...fields.member,
    dataDir: derived.dataDir,
    advertiseClientUrls: derived.advertiseClientUrls.map((url) => url.text),
    initialCluster: members.ok ? members.value : [],
    ...(settings.given('follow') &&
      !settings.given('revision-times') && { revisionTimesIntervalMs: FOLLOWER_TIMES_MS }),
    ...(settings.given('join') &&
      !isJoiningFounder(settings) && { initialClusterState: 'existing' }),
    requestTimeoutMs: 5000 + 2 * fields.member.electionTimeoutMs,
    ...(settings.given('force-new-cluster-bump-revision') && {
      forceNewClusterBumpRevision: Number(settings.integer('force-new-cluster-bump-revision')),
    }),
    watchRestMsMax: defaultMemberConfig.watchRestMsMax,
    leaseCheckpointIntervalMs: defaultMemberConfig.leaseCheckpointIntervalMs,
    autoCompaction: autoCompaction(settings),
    initialCorruptCheck: gates.get('InitialCorruptCheck') === true,
    compactHashCheckIntervalMs:
      gates.get('CompactHashCheck') === true
        ? toMs(settings.durationNs('compact-hash-check-time'))
        : 0,
  };
  return Object.freeze(config);
}

/** The caller passes in `logging` and `authTokens`, because it has already parsed them to find their errors. */
export function daemonConfig(
  settings: Settings,
  fields: ConfigFields,
  derived: Derived,
  parsed: Pick<DaemonConfig, 'logging' | 'authTokens'>,
): DaemonConfig {
  const address = settings.text('backup-dir');
  const recipients = settings.list('backup-recipient');
  const encryption = recipients.length === 0 ? {} : { recipients };
  const join = joinSettings(settings);
  const follow = followConfig(settings);
  const login = repairLogin(settings);
  const initialState = initialStateConfig(settings);
  const config: DaemonConfig = {
    ...fields.daemon,
    ...parsed,
    clientTls: Object.freeze(fields.clientTls),
    clientAutoTls: clientAutoTls(settings, derived.dataDir),
    peerTls: Object.freeze(fields.peerTls),
    peerAutoTls: peerAutoTls(settings, derived.dataDir),
    peerClientFiles: fields.peerClientFiles,
    ...(settings.isOn('enable-distributed-tracing') ? { tracing: fields.tracing } : {}),
    ...(address === '' ? {} : { backup: { address, settings: fields.backup, ...encryption } }),
    enableConsole: servesConsole(settings),
    effectiveGates: effectiveGates(settings.gates),
    discovery: discovery(fields),
    ...(join && { join }),
    ...(follow && { follow }),
    ...(initialState && { initialState }),
    ...(login && { repairLogin: login }),
    startFields: startFields(settings),
    initialClusterText: derived.initialCluster,
    dataDirDefaulted: settings.text('data-dir') === '',
  };
  return Object.freeze(config);
}

/** Validation has ensured that at most one method of discovery is configured. */
function discovery({ srvDiscovery, tokenDiscovery }: ConfigFields): Discovery {
  if (srvDiscovery.domain !== '') return { type: 'srv', ...srvDiscovery };
  if (tokenDiscovery.endpoints.length > 0) return { type: 'token', ...tokenDiscovery };
  return { type: 'none' };
}

/** The nanoseconds of `1m`. No store gets so many revisions, so the metrics and `doctor` should show that nothing compacts. */
const UNREACHABLE_REVISIONS = 60_000_000_000n;

function autoCompaction(settings: Settings): AutoCompaction {
  const mode = settings.text('auto-compaction-mode');
  const retention = parseRetention(mode, settings.text('auto-compaction-retention'));
  if (!retention.ok || retention.value === 0n) return { mode: 'off' };
  if (mode === 'revision' && retention.value >= UNREACHABLE_REVISIONS) return { mode: 'off' };
  return mode === 'revision'
    ? { mode, retentionRevisions: Number(retention.value) }
    : { mode: 'periodic', retentionMs: toMs(retention.value) };
}
