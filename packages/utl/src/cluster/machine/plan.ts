/** Decides what installing a member's folder would do on a machine, and refuses what would do harm. It changes nothing. */
import { join } from 'node:path';
import { exists } from '@kv/mvcc/offline';
import { failure } from '../../utility.js';
import { withVariable } from '../folder/env-file.js';
import { busyAddresses, listenUrls, requireOwnAddress } from './addresses.js';
import {
  dataDirOf,
  dataFolders,
  hasWal,
  holdsData,
  findSetAside,
  hasForeignData,
  hasLabel,
  LABEL_VARIABLE,
  requireOwnData,
  requireUnused,
} from './data.js';
import { isCurrent } from './files.js';
import { explainNewData, requireOldStopped } from './guards.js';
import {
  differInEffect,
  haveSameToken,
  localSettings,
  readInstalled,
  secretPaths,
  type Installed,
} from './installed.js';
import type { Machine, Places, Preparation, Settings } from './machine.js';
import type { MemberCopy } from './member-copy.js';
import { quoted } from './quoting.js';

export interface Plan {
  readonly machine: Machine;
  readonly copy: MemberCopy;
  readonly installed: Installed | undefined;
  readonly preparation: Preparation;
  /** Whether the member of the folder is the one that is installed, so that it continues with its data. */
  readonly keepsData: boolean;
  /** Whether the machine already has these settings and files. */
  readonly isUnchanged: boolean;
  readonly dataDir: string;
  readonly dataFolders: readonly string[];
  /** Files that are in the way and that no install has written. */
  readonly foreignFiles: readonly string[];
  readonly needsSecrets: boolean;
  readonly needsRestart: boolean;
}

/** A folder that adopts the data cannot mean those of a restore which has not happened. */
function continuesWith(
  { manifest, settings }: MemberCopy,
  installed: Installed,
  places: Places,
): boolean {
  if (manifest.adoptsData !== true) return installed.manifest.dataId === manifest.dataId;
  return (
    haveSameToken(installed.settings, settings) || hasWal(dataFolders(installed.settings, places))
  );
}

/** A new label follows from the token, so a cancelled restore leads back to the label of the data that it has displaced. */
function withLabel(copy: MemberCopy, continued: Installed | undefined): MemberCopy {
  const { manifest, settings, text } = copy;
  const value =
    continued?.settings.get(LABEL_VARIABLE) ??
    [manifest.clusterId, settings.get('ETCD_INITIAL_CLUSTER_TOKEN'), manifest.name].join('/');
  return {
    ...copy,
    settings: new Map(settings).set(LABEL_VARIABLE, value),
    text: withVariable(text, { name: LABEL_VARIABLE, value }),
  };
}

export async function planInstall(
  given: MemberCopy,
  machine: Machine,
  setsAside: boolean,
): Promise<Plan> {
  const { places, service } = machine;
  const { manifest } = given;
  await requireOwnAddress(given);

  const installed = readInstalled(places);
  const isSameMember =
    installed?.manifest.clusterId === manifest.clusterId &&
    installed.manifest.name === manifest.name;
  if (isSameMember && manifest.version < installed.manifest.version) {
    throw failure(
      `${given.folder} is an older copy (version ${manifest.version}) than the installed one (version ${installed.manifest.version}). ` +
        `Copy the member's folder again. If the cluster's folder is itself an old copy, first run "kvutl cluster sync DIR"`,
    );
  }
  const continues = isSameMember && continuesWith(given, installed, places);
  const copy = withLabel(given, continues ? installed : undefined);
  const settings = localSettings(copy.settings, places);
  machine.checkDisk?.(settings);
  const isRunning = service.currentRun() !== undefined;
  if (continues && (isRunning || !setsAside)) requireOwnData(settings, places, copy.folder);
  const keepsData = continues && !hasForeignData(settings, places);
  const folders = dataFolders(settings, places);
  if (continues) requireDataMoved(dataFolders(installed.settings, places), folders);

  const hasStarted = keepsData && hasWal(folders);
  const preparation = machine.prepare({
    settings,
    secrets: secretPaths(manifest, places),
    isFirstInstall: installed === undefined,
    isRestoring: !hasStarted && manifest.secrets.some((name) => copy.files.has(name)),
  });
  const needsRestart =
    !keepsData ||
    installed.isEdited ||
    preparation.needsRestart ||
    differInEffect(installed.settings, settings, hasStarted);
  const plan: Plan = {
    machine,
    copy,
    installed,
    preparation,
    keepsData,
    dataFolders: folders,
    foreignFiles: installed ? [] : [...preparation.foreignFiles, ...filesInTheWay(copy, machine)],
    needsSecrets: !hasStarted,
    needsRestart,
    dataDir: dataDirOf(settings, places),
    isUnchanged:
      keepsData &&
      !needsRestart &&
      !differInEffect(installed.settings, settings, false) &&
      differingFiles(copy, machine).every((name) => hasStarted && manifest.secrets.includes(name)),
  };
  if (!keepsData) await requireReplaceable(plan, isSameMember, setsAside);

  await requireFreePorts(settings, isRunning ? installed : undefined);
  if (!isRunning && !keepsData) requireUnused(folders);
  return plan;
}

async function requireFreePorts(settings: Settings, running: Installed | undefined): Promise<void> {
  const ownPorts = running ? listenUrls(running.settings).map(({ port }) => port) : [];
  const busy = await busyAddresses(
    listenUrls(settings).filter(({ port }) => !ownPorts.includes(port)),
  );
  if (busy.length === 0) return;
  throw failure(
    `${settings.get('ETCD_NAME') ?? ''} needs ${busy.join(', ')}, where another process listens. Stop that process first`,
  );
}

/** The order matters: --set-aside-data must not be recommended for the data of a cluster that serves. */
async function requireReplaceable(
  plan: Plan,
  isSameMember: boolean,
  setsAside: boolean,
): Promise<void> {
  const { machine, installed } = plan;
  if (!isSameMember && machine.service.currentRun() !== undefined) {
    if (!setsAside) requireVacancy(plan, false);
    const how = installed ? `kvutl cluster stop ${installed.manifest.name}` : 'systemctl stop etcd';
    throw failure(`another member is running on this machine. Stop it first, with "${how}"`);
  }
  await requireOldStopped(plan);
  if (!setsAside) requireVacancy(plan, isSameMember);
}

const differingFiles = ({ files }: MemberCopy, { places }: Machine): string[] =>
  [...files]
    .filter(([name, content]) => !isCurrent({ path: join(places.files, name), content }))
    .map(([name]) => name);

function filesInTheWay(copy: MemberCopy, machine: Machine): string[] {
  const { settings, files } = machine.places;
  return [settings, ...differingFiles(copy, machine).map((name) => join(files, name))].filter(
    exists,
  );
}

/** A member that is pointed to an empty directory would act as if it had lost its disk. */
function requireDataMoved(before: readonly string[], after: readonly string[]): void {
  const left = before.find((folder) => !after.includes(folder) && holdsData(folder));
  if (left === undefined || after.every(holdsData)) return;
  throw failure(
    `the member has data in ${left}, but the new settings use ${after.join(' and ')}. Stop the member and move its data first`,
  );
}

/** A founder that still waits has an empty store, but no WAL. An interrupted install may have brought the old data back already. */
function cancelsRestore({ copy: { settings }, dataDir }: Plan, installed: Installed): boolean {
  if (haveSameToken(installed.settings, settings)) return false;
  return (
    hasLabel(dataDir, settings) ||
    (!hasWal([dataDir]) && findSetAside(dataDir, settings) !== undefined)
  );
}

function requireVacancy(plan: Plan, isSameMember: boolean): void {
  const { installed, copy } = plan;
  const data = plan.dataFolders.filter(holdsData);
  const remedy = 'repeat the command with --set-aside-data, which deletes nothing';
  if (installed === undefined) {
    const found = [...data, ...plan.foreignFiles];
    if (found.length === 0) return;
    throw failure(
      `this machine already has the data or files of an etcd that this command did not install: ${found.join(', ')}. ` +
        `To keep using them, follow docs/guides/migrate.md. To begin without them, ${remedy}`,
    );
  }
  const { name, clusterId } = installed.manifest;
  if (!isSameMember) {
    const cluster = clusterId === copy.manifest.clusterId ? 'this' : 'another';
    throw failure(
      `this machine already has the member ${name} of ${cluster} cluster. To put ${copy.manifest.name} in its place, stop it and ${remedy}`,
    );
  }
  if (data.length === 0 || cancelsRestore(plan, installed)) return;
  throw failure(
    `${name} still has its data in ${data.join(' and ')}. ${explainNewData(plan)} ` +
      `To go on without those data, run "kvutl cluster install ${quoted(copy.folder)} --set-aside-data", which moves them aside`,
  );
}
