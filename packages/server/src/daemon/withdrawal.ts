/**
 * What the daemon does for a member that has withdrawn because its WAL was deleted or moved. The member stays open, because its store may
 * be the last copy of the data. With `--autopilot` it asks for a repair meanwhile, and closes only once the cluster has granted that.
 */
import type { ContinuousBackup } from '@kv/backup';
import { errorOf } from '@kv/base';
import { SelfRepair, isRepairable } from '@kv/member';
import type { MemberConfig, StartProgress, Withdrawal } from '@kv/member';
import type { DaemonConfig } from '../config/daemon-config.js';
import { HttpTransport, type HttpTransportPorts } from '../peers/http-transport.js';
import { LateRoutes } from './late-routes.js';
import { systemResolver } from './names.js';
import { repairHost } from './repair-host.js';
import type { StartStatus } from './start-status.js';

export interface WithdrawalParts {
  readonly config: MemberConfig;
  readonly daemon: DaemonConfig;
  readonly ports: HttpTransportPorts;
  readonly peerHttp: LateRoutes;
  readonly backup: ContinuousBackup | undefined;
  readonly status: StartStatus;
  /** Aborted when the daemon closes. */
  readonly signal: AbortSignal;
}

/** Resolves with the error to pass to the next daemon once a repair is granted. Without a repair, it never settles. */
export async function afterWithdrawal(
  withdrawal: Withdrawal,
  parts: WithdrawalParts,
): Promise<Error> {
  const { config, ports, peerHttp, backup, status, signal } = parts;
  // To its peers, the process now looks like one that has no member yet.
  const routes = new LateRoutes();
  peerHttp.set(routes.listener);
  // An error from closing the backup reaches the code that closes the daemon.
  backup?.close().catch(() => undefined);
  try {
    if (isRepairable(config, withdrawal.loss)) return await askForRepair(withdrawal, routes, parts);
  } catch (error) {
    if (!signal.aborted) {
      const { message } = errorOf(error);
      // The message goes on to quote the loss, which the member reports anyway.
      status.repairOfWithdrawn(
        message.replace(`. The damage: ${withdrawal.loss.message}`, ''),
        false,
      );
      ports.logger.log('error', 'the withdrawn member gets no repair, and keeps its store open', {
        error: message,
        hint: status.progress()?.hint,
      });
    }
  }
  return new Promise(() => undefined);
}

async function askForRepair(
  { loss, known }: Withdrawal,
  routes: LateRoutes,
  { config, daemon, ports, status, signal }: WithdrawalParts,
): Promise<Error> {
  const report = ({ reason }: Pick<StartProgress, 'reason'>): void => {
    status.repairOfWithdrawn(`it waits for its repair: ${reason}`, true);
  };
  report({ reason: 'it asks the leader' });
  // The member has closed its own transport.
  const peers = new HttpTransport(ports);
  const repair = new SelfRepair(config, {
    logger: ports.logger,
    bootstrap: { get: peers.get.bind(peers), resolve: (host) => systemResolver.resolve(host) },
    host: { ...repairHost(config, daemon, routes), report },
  });
  try {
    return await repair.awaitGrant(loss, signal, known);
  } finally {
    await peers.close();
  }
}
