/** A real machine, on which the member runs as a user of its own, under systemd or under `--foreground`. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UNKNOWN_MOUNT } from '@kv/base/mounts';
import { system } from '@kv/base/system';
import { failure } from '../../../utility.js';
import { findDaemon } from '../../installation.js';
import { INSTALLED_DIR, type MemberManifest } from '../../model/member-folder.js';
import { DEFAULT_DATA_DIR, PRIVATE_DATA_DIR, type Places } from '../../model/places.js';
import { mayLackBackupTarget, type Settings } from '../../model/settings.js';
import { makeFolder } from '../files.js';
import { ensureStarted } from '../install.js';
import { printLogFile } from '../log-file.js';
import {
  FROM_WORKSTATION,
  type Account,
  type Machine,
  type Needs,
  type Preparation,
  type Print,
} from '../machine.js';
import { readInstalled } from '../read-installed.js';
import { startInBackground } from '../supervisor/background.js';
import { endSupervisor, isSupervised, supervisedService } from '../supervisor/control.js';
import { supervise } from '../supervisor/supervise.js';
import { createAccount, planAccount, USER } from './account.js';
import {
  checkFolder,
  claimDataDirectory,
  deniedPath,
  giveFolder,
  ownerOf,
  requireNoPrivateDisk,
  usedFolders,
} from './folders.js';
import {
  backupMountOf,
  missingMounts,
  MOUNT_VARIABLE,
  backupMountTrouble,
  mayBeUnshared,
  missingDataMounts,
  recordBackupMount,
} from './mounts.js';
import { findStray } from './stray.js';
import {
  hasSystemd,
  holdUnit,
  prepareUnit,
  printJournal,
  removeUnit,
  systemdService,
} from './systemd.js';

/** This is not in /run, because containers that share /run would then share one supervisor. */
const CONTROL = '/var/lib/kvutl';

const BACKGROUND_LOG = '/var/log/etcd.log';

const SERVER_PLACES: Places = {
  files: INSTALLED_DIR,
  settings: '/etc/default/etcd',
  data: DEFAULT_DATA_DIR,
  control: CONTROL,
};

/** Whether this machine has that member, at its present address. Only root can tell, and only root could act on it. */
export function isInstalledHere({ clusterId, name, peerUrl }: MemberManifest): boolean {
  if (!system.hasLinuxInterfaces || process.getuid?.() !== 0) return false;
  try {
    const own = readInstalled(SERVER_PLACES)?.manifest;
    return own?.clusterId === clusterId && own.name === name && own.peerUrl === peerUrl;
  } catch {
    // Damaged settings on the workstation must not block a command for other machines.
    return false;
  }
}

/** With `mayDetach`, a machine without systemd gets a supervisor that outlives the command. */
export function thisServer(isForeground: boolean, mayDetach: boolean = false): Machine {
  if (!system.hasLinuxInterfaces) {
    throw failure(
      'a member can be installed only on Linux. "kvutl cluster run" starts a practice cluster on this system',
    );
  }
  if (process.getuid?.() !== 0) {
    throw failure(
      `only root can install, start and stop this machine's member. Repeat the command with sudo. ${FROM_WORKSTATION}`,
    );
  }
  const hasSupervisor = isSupervised(CONTROL);
  if (isForeground && hasSupervisor) {
    throw failure(
      'another kvutl already runs the member in the foreground. Repeat the command without --foreground',
    );
  }
  const usesSystemd = !isForeground && !hasSupervisor && hasSystemd();
  // Deleting the link /var/lib/etcd does not delete the data, and systemd would bring them back.
  const isUnlinked = usesSystemd && !existsSync(DEFAULT_DATA_DIR);
  const places = isUnlinked ? { ...SERVER_PLACES, data: PRIVATE_DATA_DIR } : SERVER_PLACES;
  return {
    hasClusterFolder: false,
    mayDeleteData: false,
    advice: {
      noService:
        'this machine does not run systemd. Add --foreground, and this command runs the member itself. With --background, it leaves a supervisor running',
      otherSupervisor:
        'end that kvutl with SIGTERM, and install again with --foreground or --background',
    },
    printLog: usesSystemd ? printJournal : (...args) => printLogFile(BACKGROUND_LOG, ...args),
    missingMounts: (settings) => missingMounts(settings, places),
    ...(hasSystemd() && { holdAtBoot: holdUnit }),
    places,
    service: usesSystemd
      ? systemdService
      : supervisedService(
          CONTROL,
          places,
          `${BACKGROUND_LOG}, or the output of the command with --foreground`,
        ),
    ...(!usesSystemd && { checkDisk: requireNoPrivateDisk }),
    prepare: (needs) => prepare(needs, places, usesSystemd),
    findStray,
    ...(mayDetach && !usesSystemd && !isForeground && { startSupervisor }),
    async unregister() {
      if (hasSystemd()) removeUnit();
      await endSupervisor(CONTROL);
      recordBackupMount(places, undefined);
    },
  };
}

async function startSupervisor(print: Print): Promise<void> {
  const entry = join(import.meta.dirname, 'background', 'main.js');
  await startInBackground({ entry, args: [], log: BACKGROUND_LOG, isDetached: true, cwd: '/' });
  print(
    `Warning: this machine has no systemd, so the member will not start after a reboot. Its log is ${BACKGROUND_LOG}.`,
  );
}

/** A new user gets the uid of the data that a container has kept, or that of the other members in the backup folder. */
function accountFor(settings: Settings): Account {
  const paths = usedFolders({ settings, isRestoring: false }).map(({ path }) => path);
  return planAccount(() => [...paths, DEFAULT_DATA_DIR].flatMap((path) => ownerOf(path) ?? []));
}

/** Finds out whether the backup's mount is missing or dead. Throws in that case if the member has no data, because it would only wait. */
export function checkBackupMount(
  mount: string | undefined,
  { hasData, settings }: Pick<Needs, 'hasData' | 'settings'>,
): { readonly isMissing: boolean; readonly warnings: readonly string[] } {
  const fact = backupMountTrouble(mount);
  if (fact === undefined) return { isMissing: false, warnings: [] };
  if (hasData === true) {
    const warning = `${fact}. The member serves, but writes no backup until that mount works`;
    return { isMissing: true, warnings: mayLackBackupTarget(settings) ? [] : [warning] };
  }
  throw failure(
    `${fact}, and a member without data must see the backup first. Mount it, and repeat the command. ` +
      `If the folder no longer has a mount of its own, set ${MOUNT_VARIABLE}=/ with "kvutl cluster set"`,
  );
}

function prepare(needs: Needs, places: Places, usesSystemd: boolean): Preparation {
  const mount = backupMountOf(needs.settings, places);
  const { isMissing, warnings } = checkBackupMount(mount, needs);
  const folders = usedFolders(needs, mount);
  const unit = usesSystemd
    ? prepareUnit(needs, folders)
    : { foreignFiles: [], needsRestart: false, register: () => undefined };
  const who = { ...accountFor(needs.settings), hasGroups: usesSystemd };
  const denied =
    deniedPath(who, 'open', findDaemon()) ?? deniedPath(who, 'enter', process.execPath);
  if (denied !== undefined) {
    throw failure(
      `the member runs as the user ${USER}, who cannot run ${denied}. Unpack the archive in /opt/kv, readable for all, and run its kvutl`,
    );
  }
  const unclaimed = folders.filter((folder) => {
    // The folder below a missing mount must not be given to the member.
    if (folder.mount !== undefined && isMissing) return false;
    // The install gives the data that it takes over to the user, who has only to reach them.
    const isTaken = needs.takesOver === true && /_(DATA|WAL)_DIR$/.test(folder.variable);
    if (isTaken && deniedPath(who, 'enter', dirname(folder.path)) === undefined) return false;
    return checkFolder(folder, who);
  });
  return {
    ...unit,
    warnings,
    provide() {
      recordBackupMount(places, mount);
      const account = createAccount({ uid: who.uid, gid: who.gid }, usesSystemd);
      for (const folder of unclaimed) {
        // A folder that another machine has claimed meanwhile must not be taken from it.
        if (ownerOf(folder.path) === 0) giveFolder(folder.path, account);
        else checkFolder(folder, who);
      }
      const lacksDisk = missingDataMounts(needs.settings, places).length > 0;
      if (usesSystemd && !lacksDisk) claimDataDirectory(account);
      return account;
    },
  };
}

/** Runs the installed member until a signal arrives. With `begin`, the member starts only when a command asks for that. */
export function runInForeground(
  machine: Machine,
  print: Print,
  log: Print,
  begin: () => Promise<void> | void = () => ensureStarted(machine),
): Promise<void> {
  const account = (settings: Settings): Account => {
    const user = accountFor(settings);
    giveFolder(DEFAULT_DATA_DIR, user);
    return user;
  };
  const variables = (settings: Settings): Record<string, string> => ({
    [MOUNT_VARIABLE]:
      backupMountOf(settings, machine.places) ?? (mayBeUnshared(settings) ? UNKNOWN_MOUNT : ''),
  });
  makeFolder(CONTROL, 0o700);
  return supervise({
    home: CONTROL,
    launches: () => [
      { places: machine.places, workingDirectory: '/', account, variables, log, isAlone: true },
    ],
    begin,
    print,
  });
}
