/** Gathers what a machine reports about itself. It changes nothing, and asks in parallel, so a hung member costs one timeout. */
import { X509Certificate } from 'node:crypto';
import { systemClock } from '@kv/base';
import { readRevocationLists } from '@kv/rpc/tls';
import { redactUrls } from '@kv/wire';
import { describePrograms } from '../installation.js';
import type { Installed } from '../model/installed.js';
import type { InstalledReport, MachineProblem, MachineReport } from '../model/machine-report.js';
import { REVOKED_FILE } from '../model/member-folder.js';
import { configOf, mayLackBackupTarget, type Settings } from '../model/settings.js';
import { dataDirOf, dataFolders, hasForeignData, hasWal } from './data.js';
import { readIfPresent } from './files.js';
import { isRestartDue } from './install.js';
import type { Machine } from './machine.js';
import { isInMaintenance } from './maintenance.js';
import { backupFailureOf, conditionOf, metricsOf, tlsPathsOf, votersAtOnce } from './probes.js';
import { readInstalled } from './read-installed.js';
import { storesOn } from './stores.js';

/** Returns the validity that the certificates for peers and for clients have in common. */
function validityOf(settings: Settings): InstalledReport['certificate'] {
  const certificates = (['ETCD_PEER_', 'ETCD_'] as const).flatMap((prefix) => {
    try {
      return [new X509Certificate(readIfPresent(tlsPathsOf(settings, prefix).cert) ?? '')];
    } catch {
      // A member without TLS has none, and one whose certificate is unusable says so when it starts.
      return [];
    }
  });
  if (certificates.length === 0) return undefined;
  return {
    notBeforeMs: Math.max(...certificates.map(({ validFromDate }) => validFromDate.getTime())),
    notAfterMs: Math.min(...certificates.map(({ validToDate }) => validToDate.getTime())),
  };
}

/** Leaves out a list of the operator's own, whose serial numbers the folder does not have to know. */
function revokedIn(settings: Settings): string[] {
  const lists = ['ETCD_PEER_CRL_FILE', 'ETCD_CLIENT_CRL_FILE'].flatMap((variable) => {
    const path = settings.get(variable) ?? '';
    const file = path.endsWith(REVOKED_FILE) ? readIfPresent(path) : undefined;
    return (file && readRevocationLists(file)) ?? [];
  });
  return [...new Set(lists.flatMap(({ serials }) => [...serials]))];
}

function problemsOf(
  machine: Machine,
  settings: Settings,
  backupFailure: string | undefined,
  needsTarget: boolean,
): MachineProblem[] {
  const problems = (machine.missingMounts?.(settings) ?? []).filter(
    ({ code }) => needsTarget || code !== 'backup-mount-missing',
  );
  if (backupFailure !== undefined && !problems.some(({ code }) => code === 'backup-mount-missing'))
    problems.push({ code: 'backup-failing', text: `the backup fails: ${backupFailure}` });
  if (hasForeignData(settings, machine.places)) {
    const dir = dataDirOf(settings, machine.places);
    problems.push({
      code: 'foreign-data',
      text: `${dir} has data that the member has not created`,
    });
  }
  const exit = machine.service.lastFailure?.();
  if (exit !== undefined)
    problems.push({
      code: 'exited',
      text: `the member has exited: ${exit.replaceAll(':\n', ': ').replaceAll('\n', '; ')}`,
    });
  return problems.map((each) => ({ ...each, text: redactUrls(each.text) }));
}

async function reportOnMember(
  machine: Machine,
  { manifest, settings, isEdited }: Installed,
): Promise<InstalledReport> {
  const { places, service } = machine;
  const { backupTarget } = configOf(settings);
  const isRunning = service.currentRun() !== undefined;
  const asking = isRunning ? conditionOf(settings) : undefined;
  const isResponding = (async () => ((await asking)?.state ?? 'silent') !== 'silent')();
  const [condition, voters, metric, backupFailure] = await Promise.all([
    asking,
    votersAtOnce(settings, places, asking),
    isResponding.then((responds) => (responds ? metricsOf(settings) : undefined)),
    isRunning && backupTarget !== undefined ? backupFailureOf(settings) : undefined,
  ]);
  const hasLeader = metric?.('etcd_server_has_leader') === 1;
  const isLeader = metric && metric('etcd_server_is_leader') === 1;
  const hasData = hasWal(dataFolders(settings, places));
  const needsTarget = isLeader === true || !hasData || !mayLackBackupTarget(settings);
  return {
    name: manifest.name,
    clusterId: manifest.clusterId,
    version: manifest.version,
    lastChange: manifest.ancestry?.at(-1),
    contents: manifest.contents,
    dataId: manifest.dataId,
    peerUrl: manifest.peerUrl,
    programs: manifest.programs,
    isEdited,
    isRestartDue: isRestartDue(places),
    isRunning,
    isInMaintenance: isInMaintenance(places),
    hasData,
    stores: storesOn(dataDirOf(settings, places)),
    condition,
    isLeader,
    voters: voters.map((each) => (each.isSelf === true ? { ...each, hasLeader } : each)),
    certificate: validityOf(settings),
    revoked: revokedIn(settings),
    backupTarget: backupTarget && redactUrls(backupTarget),
    problems: problemsOf(machine, settings, backupFailure, needsTarget),
  };
}

export async function reportOn(machine: Machine): Promise<MachineReport> {
  const installed = readInstalled(machine.places);
  const member = installed && (await reportOnMember(machine, installed));
  return { format: 1, programs: describePrograms(), member, wallMs: systemClock.wallMs() };
}
