/** Refuses an install that would put data at risk. */
import { dirname } from 'node:path';
import type { Consent } from '../model/action.js';
import { haveSameToken, type Installed } from '../model/installed.js';
import { byPlace, onFolder, onMachine, onMember, say, type Message } from '../model/message.js';
import { LABEL_VARIABLE, configOf } from '../model/settings.js';
import type { Continuity } from './continuity.js';
import type { Facts } from './facts.js';

export type { Consent };

export function describeForeignData(dataDir: string, memberFolder: string): Message {
  return [
    `${dataDir} has data that this member has not created. Check that the right disk is mounted. `,
    ...say`To have the other members repair it instead, run ${onMember('wipe', memberFolder, '--set-aside-data')} and start it. `,
    ...say`Only if you have restored these data for it by hand, run ${onMember('start', memberFolder, '--adopt-data')}`,
  ];
}

/** Says why the folder does not continue with the member's data, and how to keep them if that is possible. */
function explainNewData(
  { copy, bringsRestore }: Continuity,
  { installed, hasClusterFolder }: Facts,
): Message {
  if (installed && haveSameToken(installed.settings, copy.settings)) {
    return say`This folder is for a replacement of ${copy.manifest.name}, which begins without data.`;
  }
  if (!bringsRestore) {
    return say`A restore separates this folder from the installed member, so check that it comes from the newest copy of the cluster's folder.`;
  }
  const cancel = hasClusterFolder
    ? say`${{ ...onFolder('restore', '--cancel'), dir: dirname(copy.folder) }}`
    : say`${onFolder('restore', '--cancel')}${byPlace(' on your workstation first', '')}`;
  return say`This folder has a prepared restore, which loses every write that the backup lacks. To keep the present data, run ${cancel}.`;
}

function runningRefusal(change: Continuity, facts: Facts): Message | undefined {
  const { manifest, folder } = change.copy;
  if (facts.runsWithData) {
    return [
      ...say`${manifest.name} is running with its data, so nothing was changed. ${explainNewData(change, facts)} `,
      ...say`To give up those data, first run ${onMember('stop', folder)}`,
    ];
  }
  if (facts.oldMembers.length === 0) return undefined;
  return [
    ...say`the present cluster still runs on ${facts.oldMembers.join(', ')}, so nothing was changed. ${explainNewData(change, facts)} `,
    'To give up that cluster, first stop all its members with "kvutl cluster stop"',
  ];
}

/** An outdated copy of the folder does not know of an earlier restore, but the machine does. */
function revisionRefusal(
  { copy, isSameMember, bringsRestore }: Continuity,
  { installed, data }: Facts,
): Message | undefined {
  const [next, earlier] = [copy.manifest.startRevision, installed?.manifest.startRevision];
  if (!isSameMember || !bringsRestore || !data.installedHasWal) return undefined;
  // The bump leaves half a billion of room, so a restore that knew of the earlier one begins at least this far above it.
  if (next === undefined || earlier === undefined || next >= earlier + 500_000_000)
    return undefined;
  return [
    `the restore would begin at revision ${next}, but the cluster on this machine began at ${earlier}, so revisions would repeat. `,
    `Repeat "kvutl cluster restore" with --seen-revision ${earlier}, or with a higher one that clients have seen`,
  ];
}

/** A founder that still waits has an empty store, but no WAL. An interrupted install may have brought the old data back already. */
function cancelsRestore({ copy: { settings } }: Continuity, { installed, data }: Facts): boolean {
  if (installed && haveSameToken(installed.settings, settings)) return false;
  const label = settings.get(LABEL_VARIABLE);
  return data.label === label || (!data.hasWal && data.setAsideLabels.includes(label));
}

export const isOfOtherCluster = ({ copy }: Continuity, { installed }: Facts): boolean =>
  installed !== undefined && installed.manifest.clusterId !== copy.manifest.clusterId;

/** `replace` and `restore` recommend --set-aside-data, so that flag cannot be the consent to take a machine whose address was mistyped. */
function evictionRefusal({ copy }: Continuity, { manifest, settings }: Installed): Message {
  const hosts = configOf(settings).initialCluster.replaceAll(/\w+:\/\//g, '');
  return [
    `this machine already has the member ${manifest.name} of another cluster, whose cluster.json has the id ${manifest.clusterId} (${hosts}). Check the address of ${copy.manifest.name}. `,
    `Only if that cluster no longer needs this machine, stop ${manifest.name}, and repeat the command with --evict-other-cluster and --set-aside-data`,
  ];
}

function vacancyRefusal(
  change: Continuity,
  facts: Facts,
  foreignFiles: readonly string[],
): Message | undefined {
  const { installed, data } = facts;
  const { manifest, folder } = change.copy;
  const remedy = 'repeat the command with --set-aside-data, which deletes nothing';
  if (installed === undefined) {
    const found = [...data.holding, ...foreignFiles];
    if (found.length === 0) return undefined;
    return [
      `this machine already has the data or files of an etcd that this command did not install: ${found.join(', ')}. `,
      `To keep using them, follow docs/guides/migrate.md. To begin without them, ${remedy}`,
    ];
  }
  const { name } = installed.manifest;
  if (!change.isSameMember) {
    const cluster = isOfOtherCluster(change, facts) ? 'another' : 'this';
    return say`this machine already has the member ${name} of ${cluster} cluster. To put ${manifest.name} in its place, stop it and ${remedy}`;
  }
  if (data.holding.length === 0 || cancelsRestore(change, facts)) return undefined;
  return [
    ...say`${name} still has its data in ${data.holding.join(' and ')}. ${explainNewData(change, facts)} `,
    ...say`To go on without those data, run ${onMember('install', folder, '--set-aside-data')}, which moves them aside`,
  ];
}

/** Returns only the first reason, and the order matters: --set-aside-data must not be recommended for the data of a cluster that serves. */
export function dataRefusal(
  change: Continuity,
  facts: Facts,
  foreignFiles: readonly string[],
  { setsAside, evicts = false }: Consent,
): Message | undefined {
  const { installed, data, isRunning } = facts;
  if (installed && isOfOtherCluster(change, facts) && !evicts)
    return evictionRefusal(change, installed);
  if (change.continues) {
    if (!change.keepsData && (isRunning || !setsAside))
      return describeForeignData(data.dir, change.copy.folder);
    // A member that is pointed to an empty directory would act as if it had lost its disk.
    const left = data.installedHolding.find((folder) => !data.folders.includes(folder));
    if (left !== undefined && data.holding.length < data.folders.length)
      return say`the member has data in ${left}, but the new settings use ${data.folders.join(' and ')}. Stop the member and move its data first`;
  }
  if (change.keepsData) return undefined;
  const vacancy = setsAside ? undefined : vacancyRefusal(change, facts, foreignFiles);
  if (!change.isSameMember && isRunning) {
    const how = onMachine(
      installed ? `kvutl cluster stop ${installed.manifest.name}` : 'systemctl stop etcd',
    );
    return vacancy ?? say`another member is running on this machine. Stop it first, with ${how}`;
  }
  return runningRefusal(change, facts) ?? revisionRefusal(change, facts) ?? vacancy;
}
