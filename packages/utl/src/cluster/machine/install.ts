/** Carries out the plan of an install. After an interruption at any step, the same command completes it. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { exists, rename, sync } from '@kv/mvcc/offline';
import { failure } from '../../utility.js';
import { bringDataBack, setDataAside } from './data.js';
import { asidePath, deleteFiles, makeFolder, replaceFiles, setAccess, tryLock } from './files.js';
import { requireQuorumWithout } from './guards.js';
import { haveSameToken, installedText, readInstalled, secretPaths } from './installed.js';
import type { Account, Machine, Places, Print } from './machine.js';
import type { Plan } from './plan.js';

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

/** Installs the files. The caller then calls `ensureStarted`. */
export async function applyPlan(plan: Plan, print: Print): Promise<void> {
  const { machine, copy, installed, preparation } = plan;
  const { places } = machine;
  using _lock = lockMachine(machine);
  if (!isDeepStrictEqual(readInstalled(places), installed)) {
    throw failure('another command has changed this member meanwhile. Repeat this one');
  }
  // This is not part of the plan, because the same command may have started another member since.
  if (plan.keepsData && (plan.needsRestart || isRestartDue(places)))
    await requireQuorumWithout(machine, copy.folder);
  const account = preparation.provide();
  if (!plan.keepsData) await vacate(plan, print);
  if (plan.needsRestart) markForRestart(places);
  installFiles(plan, account);
  if (installed?.isEdited === true) {
    const path = asidePath(`${places.settings}.`);
    replaceFiles([{ path, content: readFileSync(places.settings), mode: 0o600 }]);
    print(
      `Warning: ${places.settings} was edited, and is kept as ${path}. Only the settings of the member's folder apply.`,
    );
  }
  replaceFiles([{ path: places.settings, content: installedText(copy), mode: 0o600 }]);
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
    : `${outcome} Warning: its certificate expired on ${day}. Run "kvutl cluster renew", and install the new folder.`;
}

/** Even a data directory without a WAL has to go, because its record of the old cluster would prevent a restore. */
async function vacate(
  { machine, copy, installed, dataDir, dataFolders, foreignFiles }: Plan,
  print: Print,
): Promise<void> {
  await machine.service.stop();
  const changesCluster = installed && !haveSameToken(installed.settings, copy.settings);
  setDataAside(dataFolders, print);
  if (changesCluster) bringDataBack(dataDir, copy.settings, print);
  if (installed) deleteFiles(secretPaths(installed.manifest, machine.places));
  for (const path of foreignFiles.filter(exists)) {
    const target = asidePath(`${path}.`);
    rename(path, target);
    sync(dirname(path));
    print(`${path} is set aside as ${target}.`);
  }
}

function installFiles(
  { machine: { places }, copy, needsSecrets }: Plan,
  account: Account | undefined,
): void {
  const gid = account?.gid;
  makeFolder(places.files, 0o700);
  // The member may read its files, but only root may change them.
  if (account) setAccess(places.files, 0o750, gid);
  const mode = account ? 0o640 : 0o600;
  replaceFiles(
    [...copy.files]
      .filter(([name]) => needsSecrets || !copy.manifest.secrets.includes(name))
      .map(([name, content]) => ({ path: join(places.files, name), content, mode, gid })),
  );
}

function deleteCopiedSecrets({ copy }: Plan, print: Print): void {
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

/** Starts the member, or restarts it if it runs with other settings than the installed ones. */
export async function ensureStarted(machine: Machine): Promise<void> {
  using _lock = lockMachine(machine);
  const marker = restartMarker(machine.places);
  if (exists(marker) || machine.service.currentRun() === undefined) await machine.service.restart();
  deleteFiles([marker]);
}
