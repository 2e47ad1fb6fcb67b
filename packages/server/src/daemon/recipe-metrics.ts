/** Reports which settings of the production recipe the member has, because `kvctl doctor` cannot see its variables or its file. */
import type { Metrics } from '@kv/base';
import type { MemberConfig } from '@kv/member';
import type { DaemonConfig } from '../config/daemon-config.js';
import { demandsCertificates } from '../tls/tls-settings.js';

export function recipeMetrics(metrics: Metrics, member: MemberConfig, daemon: DaemonConfig): void {
  const { clientTls, peerTls } = daemon;
  const settings = {
    'client-cert-auth': demandsCertificates(clientTls),
    // Where the flag would have no effect, it is not reported, so that `doctor` does not ask for it.
    ...(clientTls.clientCertAuth &&
      daemon.enableGrpcGateway && { 'gateway-cert-auth': daemon.gatewayCertAuth }),
    'peer-client-cert-auth': demandsCertificates(peerTls),
    'peer-cert-allowed-cn': peerTls.allowedCommonNames.length + peerTls.allowedHostnames.length > 0,
    'strict-founding': member.strictFounding,
    autopilot: member.autopilot,
    'step-aside': member.stepAside,
    'auto-compaction-retention': member.autoCompaction.mode !== 'off',
    // These engines compress by themselves.
    compression:
      member.compression === true || ['rocksdb', 'leveldb'].includes(daemon.storageEngine ?? ''),
    'revision-times': (member.revisionTimesIntervalMs ?? 0) > 0,
    'idempotency-keys': (member.idempotencyRetentionMs ?? 0) > 0,
  };
  const gauge = metrics.gauge(
    'kv_server_recipe_setting',
    'Whether the member has this flag of the production recipe, or one with the same effect (1), or not (0).',
    ['flag'],
  );
  for (const [flag, isOn] of Object.entries(settings)) gauge.set(isOn === true ? 1 : 0, flag);
}
