/** Gives a member that has no data, or repairs itself, what it needs of the daemon: the peer listeners, the disk, a login and the backup. */
import { randomUUID } from 'node:crypto';
import { openPlace } from '@kv/backup';
import { errorOf, hexOf, type Logger } from '@kv/base';
import type { MemberConfig, RepairHost, StartProgress } from '@kv/member';
import type { BackupConfig } from '../config/backup.js';
import type { DaemonConfig } from '../config/daemon-config.js';
import { withPublished } from '../join/addresses.js';
import type { JoinSettings } from '../join/credentials.js';
import { keptOriginalIn } from './data-dir.js';
import type { LateRoutes } from './late-routes.js';
import { setAside } from './set-aside.js';
import { StartError } from './start-error.js';

export function repairHost(
  config: MemberConfig,
  daemon: DaemonConfig,
  routes: LateRoutes,
): RepairHost {
  const { dataDir, walDir } = config;
  const { backup, repairLogin } = daemon;
  return {
    newSecret: randomUUID,
    serve: (path, text) => {
      routes.serveEarly(path, text);
    },
    callers: () => routes.callers,
    setAside: (lost) => setAside({ dataDir, walDir, lost, now: new Date() }),
    ...(repairLogin && { logIn: (urls) => logIn(repairLogin, config, urls) }),
    // A restore replaces the cluster on purpose.
    keptOriginal: daemon.initialState?.restore === undefined ? keptOriginalIn(dataDir) : undefined,
    // A restore looks at the backup itself, because that may be the one that it restores.
    ...(backup &&
      daemon.initialState?.restore === undefined && {
        findBackup: (clusterId, isAny) =>
          findBackup(backup, isAny === true ? '' : hexOf(clusterId)),
      }),
  };
}

/** The code that builds an initial state is loaded only for a founding. */
export function initialStateHost(
  config: MemberConfig,
  daemon: DaemonConfig,
  logger: Logger,
  report: (progress: StartProgress) => void,
  supersedes: string | undefined,
): Pick<RepairHost, 'prepareInitialState'> {
  return {
    prepareInitialState: async () => {
      const { prepareInitialState } = await import('./initial-state.js');
      return prepareInitialState(config, daemon, logger, report, supersedes);
    },
  };
}

/** The password goes only to URLs that are as safe as those on which this member serves its own clients. */
async function logIn(
  settings: JoinSettings,
  config: MemberConfig,
  clientUrls: readonly string[],
): Promise<string> {
  const { ClusterClient } = await import('../join/cluster-client.js');
  const { advertiseClientUrls: own, requestTimeoutMs } = config;
  const urls = withPublished([...settings.addresses, ...own], clientUrls).filter(
    (url) => !own.includes(url),
  );
  const cluster = new ClusterClient({
    settings,
    requestTimeoutMs,
    askAsPeer: () => Promise.resolve(undefined),
  });
  let failure: unknown = new Error('no other member has a usable client URL');
  try {
    for (const url of urls) {
      try {
        return await cluster.logIn(url);
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  } finally {
    cluster.close();
  }
}

/** `below` is the subfolder of one cluster, or empty for all. Files of other programs may lie beside those subfolders. */
async function findBackup(backup: BackupConfig, below: string): Promise<string | undefined> {
  try {
    const target = await openPlace({ ...backup, below });
    try {
      const isBackup = ({ name }: { readonly name: string }): boolean =>
        below !== '' || /^[\da-f]{8,16}\//.test(name);
      return (await target.list()).some(isBackup) ? target.address : undefined;
    } finally {
      target.close();
    }
  } catch (error) {
    throw new StartError('discovery failed', `--backup-dir: ${errorOf(error).message}`, {
      hint: 'a member without data founds a cluster only after it has seen that the backup holds no earlier history. If the cluster is new, you may start it once without --backup-dir',
    });
  }
}
