/** Refuses the changes that would take a serving cluster down. No flag overrides these checks: the operator has to stop members first. */
import { dirname } from 'node:path';
import { hexOf } from '@kv/base';
import { failure } from '../../utility.js';
import { RESTORE_KEY_FILE } from '../folder/member-folder.js';
import { dataFolders, hasWal } from './data.js';
import { haveSameToken, localSettings, type Installed } from './installed.js';
import type { Machine, Settings } from './machine.js';
import type { MemberCopy } from './member-copy.js';
import {
  clusterAt,
  conditionOf,
  listedMembers,
  otherMembers,
  recordedClusterId,
  votersOf,
} from './probes.js';
import { quoted } from './quoting.js';
import { requireInstalled } from './readiness.js';

interface Change {
  readonly machine: Machine;
  readonly copy: MemberCopy;
  readonly installed: Installed | undefined;
}

/** Whether the folder has a restore that, as far as its author knew, has not happened yet. */
const bringsRestore = ({ copy, installed }: Change): boolean =>
  copy.files.has(RESTORE_KEY_FILE) &&
  !(installed && haveSameToken(installed.settings, copy.settings));

/** Says why the folder does not continue with the member's data, and how to keep them if that is possible. */
export function explainNewData(change: Change): string {
  const { machine, copy, installed } = change;
  if (installed && haveSameToken(installed.settings, copy.settings)) {
    return `This folder is for a replacement of ${copy.manifest.name}, which begins without data.`;
  }
  if (!bringsRestore(change)) {
    return "A restore separates this folder from the installed member, so check that it comes from the newest copy of the cluster's folder.";
  }
  const dir = machine.isPractice ? quoted(dirname(copy.folder)) : 'DIR';
  return (
    'This folder has a prepared restore, which loses every write that the backup lacks. ' +
    `To keep the present data, run "kvutl cluster restore ${dir} --cancel"${machine.isPractice ? '' : " on your workstation, and copy the member's folder again"}.`
  );
}

/** A member whose files were deleted under it has no WAL, but may hold the last copy of the data. */
async function runsWithData({ service, places }: Machine, settings: Settings): Promise<boolean> {
  if (service.currentRun() === undefined) return false;
  if (hasWal(dataFolders(settings, places))) return true;
  const condition = await conditionOf(settings);
  return condition.state === 'waiting'
    ? condition.phase === 'withdrawn'
    : condition.state !== 'silent';
}

async function foundedClusterId({ manifest, settings }: MemberCopy): Promise<string> {
  const { foundingClusterId } = await import('@kv/member');
  return hexOf(
    foundingClusterId({
      name: manifest.name,
      initialCluster: listedMembers(settings).map(({ name, text }) => ({ name, peerUrls: [text] })),
      initialClusterToken: settings.get('ETCD_INITIAL_CLUSTER_TOKEN') ?? '',
    }),
  );
}

/** Returns the other members that run the cluster which this change leaves behind. */
async function oldMembers(change: Change): Promise<string[]> {
  const {
    machine: { places },
    copy,
    installed,
  } = change;
  const before =
    installed?.manifest.clusterId === copy.manifest.clusterId ? installed.settings : undefined;
  if (before && haveSameToken(before, copy.settings)) return [];
  const ownId =
    before && hasWal(dataFolders(before, places)) ? recordedClusterId(before, places) : undefined;
  const isRestore = bringsRestore(change);
  if (ownId === undefined && !isRestore) return [];
  const credentials = localSettings(copy.settings, { ...places, files: copy.folder });
  const asked = [
    ...listedMembers(copy.settings).map((each) => ({ ...each, settings: credentials })),
    ...(before ? otherMembers(before, places).map((each) => ({ ...each, settings: before })) : []),
  ];
  const names = await Promise.all(
    asked.map(async ({ name, url, settings }) => {
      const seen = await clusterAt(url, settings).catch(() => undefined);
      if (seen === undefined) return [];
      // The restored cluster itself is no obstacle: a machine may be installed again after the restore.
      const isOld = seen.id === ownId || (isRestore && seen.id !== (await foundedClusterId(copy)));
      return isOld ? [name] : [];
    }),
  );
  return [...new Set(names.flat())];
}

/** Checks an install that does not continue with the machine's data. */
export async function requireOldStopped(change: Change): Promise<void> {
  const { machine, copy, installed } = change;
  if (installed && (await runsWithData(machine, installed.settings))) {
    throw failure(
      `${copy.manifest.name} is running with its data, so nothing was changed. ${explainNewData(change)} ` +
        `To give up those data, first run "kvutl cluster stop ${quoted(copy.folder)}"`,
    );
  }
  const names = await oldMembers(change);
  if (names.length === 0) return;
  throw failure(
    `the present cluster still runs on ${names.join(', ')}, so nothing was changed. ${explainNewData(change)} ` +
      'To give up that cluster, first stop all its members with "kvutl cluster stop"',
  );
}

/** Checks a restart. One or two voters cannot restart without a pause, and a cluster without a quorum has none to lose. */
export async function requireQuorumWithout(
  machine: Machine,
  folder: string,
  askVoters: typeof votersOf = votersOf,
): Promise<void> {
  if (machine.service.currentRun() === undefined) return;
  const { manifest, settings } = requireInstalled(machine);
  const voters = await askVoters(settings, machine.places);
  if (voters.length < 3 || !voters.some(({ isSelf }) => isSelf)) return;
  if (voters.every(({ problem }) => problem !== undefined)) return;
  const down = voters.flatMap(({ name, problem, isSelf }) =>
    isSelf || problem === undefined ? [] : [`${name}: ${problem}`],
  );
  if (voters.length - 1 - down.length > voters.length / 2) return;
  throw failure(
    `${manifest.name} needs a restart, which would cost the cluster its quorum (${down.join('; ')}). It was left as it is. ` +
      `Bring the other members back first. To accept an outage, run "kvutl cluster stop ${quoted(folder)}" and repeat this command`,
  );
}
