/**
 * Runs the state machine for a member without a WAL, and turns its outcome into the beginning of a WAL (etcd v3.7.1
 * etcdserver/bootstrap.go).
 */
import { randomUUID } from 'node:crypto';
import type { ResolvedPorts } from '../../../member-ports.js';
import type { Joining } from '../../../ports/bootstrap-network.js';
import { MemberError } from '../../../ports/errors.js';
import type { MemberConfig } from '../../../ports/member-config.js';
import { dataDirOf } from '../../../startup/data-dir.js';
import { foundingOf } from '../../../startup/founding.js';
import { bootstrapProblem } from '../../../startup/initial-cluster.js';
import { joinCluster } from '../../../startup/joining.js';
import { findDifference } from '../../../startup/same-urls.js';
import type { Beginning } from '../../../startup/storage.js';
import { readClusterFile } from '../cluster-file.js';
import { beginsPrepared, readFoundingFile } from '../founding-file.js';
import { readInstance } from '../instance-file.js';
import { entryOf, flagsOf } from './flags.js';
import type { JoinProcedure, RepairHost } from './ports.js';
import { Runner, type Continuation } from './runner.js';

/** The host of a member that a program opens without a `SelfRepair`. */
const NO_HOST: RepairHost = {
  newSecret: randomUUID,
  serve: () => undefined,
  callers: () => [],
  setAside: () => Promise.reject(new Error('this member cannot be repaired')),
};

/** Throws MemberError `bootstrap_failed`, `config_mismatch` or `damaged_data` with the reason if the member cannot start. */
export async function bootstrap(config: MemberConfig, ports: ResolvedPorts): Promise<Beginning> {
  const { decide } = ports.bootstrap;
  const joining = decide
    ? await decide()
    : await complete(await runWithoutData(config, ports, NO_HOST), config, ports);
  if (joining !== undefined) return { type: 'joining', joining };
  const { memberDir } = dataDirOf(config.dataDir, config.walDir);
  const record = readFoundingFile(ports.fileSystem, memberDir);
  return record !== undefined && beginsPrepared(record)
    ? { type: 'prepared' }
    : { type: 'founding', founding: foundingOf(config) };
}

export async function runWithoutData(
  config: MemberConfig,
  ports: ResolvedPorts,
  host: RepairHost,
  join?: JoinProcedure,
): Promise<Continuation> {
  if (join === undefined && config.initialClusterState === 'new') {
    await checkFounderFlags(config, ports);
  }
  const hasHost = host !== NO_HOST;
  const hasInitialState = host.prepareInitialState !== undefined;
  const entry = entryOf(config, join?.addresses, { hasHost, hasInitialState });
  if (join !== undefined && entry.type === 'found') await checkFounderFlags(config, ports);
  const flags = flagsOf(config, entry, {
    hasHost,
    hasBackup: host.findBackup !== undefined,
    canLogIn: host.logIn !== undefined,
    keptOriginal: host.keptOriginal,
  });
  const recorded = readClusterFile(ports.fileSystem, flags.memberDir);
  const isShown = entry.type === 'found' && host.keptOriginal !== undefined;
  const known = isShown
    ? { ...recorded, clusterId: recorded.clusterId ?? entry.clusterId }
    : recorded;
  const record = readFoundingFile(ports.fileSystem, flags.memberDir);
  const instance = readInstance(ports.fileSystem, config);
  const start = { known, record, instance, damage: undefined, nonce: host.newSecret() };
  return new Runner(config, ports, host).run(flags, start, { join });
}

/** Resolves with the member's identity in a running cluster, or with undefined if it is a founder. */
export async function complete(
  outcome: Continuation,
  config: MemberConfig,
  { bootstrap: network, clock, logger }: ResolvedPorts,
): Promise<Joining | undefined> {
  switch (outcome.type) {
    case 'found':
      return undefined;
    case 'granted':
      return outcome.joining;
    case 'joinListed': {
      const { members: initialCluster = config.initialCluster } = outcome;
      return await joinCluster({ ...config, initialCluster }, { network, clock, logger });
    }
    case 'reopen':
      throw new MemberError('damaged_data', 'the leader sent a store to a member without a WAL');
  }
}

async function checkFounderFlags(
  config: MemberConfig,
  { bootstrap: network, clock, logger }: ResolvedPorts,
): Promise<void> {
  const listed = config.initialCluster.find(({ name }) => name === config.name)?.peerUrls ?? [];
  const advertised = config.initialAdvertisePeerUrls;
  const difference = await findDifference(advertised, listed, { network, clock, logger });
  const problem = bootstrapProblem(config, difference);
  if (problem !== undefined) throw new MemberError('bootstrap_failed', problem);
}
