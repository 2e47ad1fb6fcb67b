/** Carries out the plan of an install. After an interruption at any step, the same command completes it. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { exists, rename, sync } from '@kv/mvcc/offline';
import { invariant } from '@kv/wire';
import { failure } from '../../utility.js';
import {
  haveSameToken,
  installedText,
  localSettings,
  recordOf,
  secretPaths,
} from '../model/installed.js';
import { snapshotPathOf } from '../model/member-copy.js';
import type { Places } from '../model/places.js';
import { problem } from '../model/problem.js';
import { quorumCost, type QuorumCost } from '../plan/quorum.js';
import { settingsInPlace } from './copied-settings.js';
import { adoptData, bringDataBack, setDataAside } from './data.js';
import {
  asidePath,
  copyFile,
  deleteFiles,
  giveTree,
  makeFolder,
  replaceFiles,
  setAccess,
  tryLock,
  type NewFile,
} from './files.js';
import type { Account, Machine, Print } from './machine.js';
import { endMaintenance, isInMaintenance } from './maintenance.js';
import { votersOf } from './probes.js';
import { readInstalled } from './read-installed.js';
import { keepPreviousSettings } from './roll-back.js';
import { requireOwnSupervisor } from './supervisor/other-programs.js';
import type { Plan } from './survey.js';

/** This file exists from before the settings change until the member has been restarted, so an interruption cannot lose the restart. */
const restartMarker = (places: Places): string => join(places.control, 'restart-needed');

export const isRestartDue = (places: Places): boolean => exists(restartMarker(places));

export function markForRestart(places: Places): void {
  replaceFiles([{ path: restartMarker(places), content: '', mode: 0o600 }]);
}

/** Excludes other commands that change this machine's files. */
export function lockMachine({ places }: Machine): Disposable {
  makeFolder(places.control, 0o700);
  const lock = tryLock(join(places.control, 'install.lock'));
  if (lock !== undefined) return lock;
  throw failure('another command is changing this member. Repeat this one when it has finished');
}

/** Asks the other members again, because the same command or another one may have started or stopped one since the plan was made. */
export async function presentCost(plan: Plan): Promise<QuorumCost | undefined> {
  const { copy, machine, running, keepsData, isUnchanged, summary } = plan;
  const restarts = plan.needsRestart || isRestartDue(machine.places);
  if (running === undefined || !keepsData || summary.dropsAllCas || (isUnchanged && !restarts))
    return undefined;
  const voters = await votersOf(running, machine.places, settingsInPlace(copy, machine.places));
  return quorumCost({ name: summary.name, folder: copy.folder, restarts }, voters);
}

/** Installs the files. The caller then calls `ensureStarted`. */
export async function applyPlan(plan: Plan, print: Print): Promise<void> {
  const { machine, copy, facts, preparation } = plan;
  const { places, installed, programs } = facts;
  invariant(preparation !== undefined, 'a plan without a refusal has its preparation');
  using _lock = lockMachine(machine);
  if (!isDeepStrictEqual(readInstalled(places), installed)) {
    throw failure('another command has changed this member meanwhile. Repeat this one');
  }
  if (installed?.manifest.programs !== programs) requireOwnSupervisor(machine);
  const cost = await presentCost(plan);
  if (cost !== undefined) throw problem('quorum', cost.message);
  const account = preparation.provide();
  if (plan.takesOver) await takeOver(plan, account, print);
  else if (!plan.keepsData) await vacate(plan, print);
  // The maintenance was meant for the member that had this machine.
  if (!plan.isSameMember) endMaintenance(machine);
  keepPreviousSettings(plan);
  if (plan.needsRestart) markForRestart(places);
  installFiles(plan, account);
  if (installed?.isEdited === true) {
    const path = asidePath(`${places.settings}.`);
    replaceFiles([{ path, content: readFileSync(places.settings), mode: 0o600 }]);
    print(
      `Warning: ${places.settings} was edited, and is kept as ${path}. Only the settings of the member's folder apply.`,
    );
  }
  const content = installedText(recordOf(copy, installed, programs), copy.text);
  replaceFiles([{ path: places.settings, content, mode: 0o600 }]);
  preparation.register();
  deleteCopiedSecrets(plan, print);
  print(summaryOf(plan));
}

/** Lets the operator notice that an old copy was installed in place of a renewed one. */
function summaryOf({ copy: { manifest, expiry }, isUnchanged }: Plan): string {
  const outcome = `${manifest.name} is installed${isUnchanged ? ' already, and nothing has changed' : ''}.`;
  if (expiry === undefined) return outcome;
  const day = expiry.toISOString().slice(0, 10);
  return expiry.getTime() > systemClock.wallMs()
    ? `${outcome} Its certificate is valid until ${day}.`
    : `${outcome} Warning: its certificate expired on ${day}. Run "kvutl cluster renew" and "kvutl cluster apply".`;
}

/** Even a data directory without a WAL has to go, because its record of the old cluster would prevent a restore. */
async function vacate(plan: Plan, print: Print): Promise<void> {
  const { machine, copy } = plan;
  const { installed, data } = plan.facts;
  await machine.service.stop();
  const changesCluster = installed && !haveSameToken(installed.settings, copy.settings);
  setDataAside(data.folders, print);
  if (changesCluster) bringDataBack(data.dir, copy.settings, print);
  if (installed) deleteFiles(secretPaths(installed.manifest, machine.places));
  setFilesAside(plan, print);
}

/** The label comes before the settings that demand it. Until those are installed, the data's record of their cluster identifies them. */
async function takeOver(plan: Plan, account: Account | undefined, print: Print): Promise<void> {
  const { places, data } = plan.facts;
  await plan.stray?.stop();
  await plan.machine.service.stop();
  adoptData(localSettings(plan.copy.settings, places), places);
  if (account) for (const folder of data.folders) giveTree(folder, account.uid, account.gid);
  setFilesAside(plan, print);
}

function setFilesAside({ foreignFiles }: Plan, print: Print): void {
  for (const path of foreignFiles.filter(exists)) {
    const target = asidePath(`${path}.`);
    rename(path, target);
    sync(dirname(path));
    print(`${path} is set aside as ${target}.`);
  }
}

function installFiles(
  { machine: { places }, copy, hasStarted }: Plan,
  account: Account | undefined,
): void {
  const gid = account?.gid;
  makeFolder(places.files, 0o700);
  // Other programs on an adopted machine may read their CA in this folder.
  const isShared =
    copy.manifest.takesOver !== undefined && (statSync(places.files).mode & 0o001) !== 0;
  // The member may read its files, but only root may change them.
  if (account && !isShared) setAccess(places.files, 0o750, gid);
  const mode = account ? 0o640 : 0o600;
  const place = (name: string): Omit<NewFile, 'content'> => ({
    path: join(places.files, name),
    mode: isShared && name.endsWith('.crt') ? 0o644 : mode,
    gid,
  });
  const snapshotPath = snapshotPathOf(copy);
  if (copy.snapshot !== undefined && snapshotPath !== undefined && !hasStarted)
    copyFile(snapshotPath, place(copy.snapshot));
  replaceFiles(
    [...copy.files]
      .filter(([name]) => !hasStarted || !copy.manifest.secrets.includes(name))
      .map(([name, content]) => ({ ...place(name), content })),
  );
}

function deleteCopiedSecrets({ copy }: Plan, print: Print): void {
  if (copy.received) return;
  for (const path of copy.manifest.secrets.map((name) => join(copy.folder, name))) {
    try {
      deleteFiles([path]);
    } catch (error) {
      // A container may have the folder on a read-only mount, and that must not prevent a restore.
      if (!['EROFS', 'EACCES', 'EPERM'].includes(systemCode(error) ?? '')) throw error;
      print(`Warning: ${path} is a secret that cannot be deleted from here. Delete it yourself.`);
    }
  }
}

/** Starts the member, or restarts it if it runs with other settings than the installed ones. A member in maintenance stays as it is. */
export async function ensureStarted(machine: Machine): Promise<void> {
  using _lock = lockMachine(machine);
  if (isInMaintenance(machine.places)) return;
  const marker = restartMarker(machine.places);
  if (exists(marker) || machine.service.currentRun() === undefined) await machine.service.restart();
  deleteFiles([marker]);
}
