/** The released systemd unit, and the drop-in that fits it to one machine. */
import { lstatSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { UNKNOWN_MOUNT } from '@kv/base/mounts';
import { followLinks, isInside } from '@kv/mvcc/offline';
import { failure } from '../../../utility.js';
import { INSTALLATION } from '../../installation.js';
import { DEFAULT_DATA_DIR, PRIVATE_DATA_DIR } from '../../model/places.js';
import { variableFor } from '../../model/settings.js';
import { readIfPresent, type NewFile } from '../files.js';
import type { UsedFolder } from './folders.js';
import { MOUNT_VARIABLE } from './mounts.js';

export const UNIT_PATH = '/etc/systemd/system/etcd.service';
/** The number puts it before the `override.conf` of "systemctl edit", so the operator's own settings win. */
export const DROP_IN_PATH: string = `${UNIT_PATH}.d/10-kvutl.conf`;
export const MAINTENANCE_PATH: string = `${UNIT_PATH}.d/10-kvutl-maintenance.conf`;
export const NEEDRESTART_PATH = '/etc/needrestart/conf.d/kvutl.conf';
/** Settings for one start. The file exists for a moment only, and in /run it cannot survive a power failure. */
export const ONE_START_PATH = '/run/etcd-one-start.env';
const USUAL_INSTALLATION = '/opt/kv';

const HIDDEN_BY = {
  ProtectHome: ['/home', '/root', '/run/user'],
  PrivateTmp: ['/tmp', '/var/tmp'],
};

/** A `mount` is a path without links. It stands in for the real path, which a dead file server would not give. */
function requireVisible(path: string, remedy: string, mount?: string): void {
  for (const [option, folders] of Object.entries(HIDDEN_BY)) {
    const hidden =
      folders.find((each) => isInside(each, path)) ??
      folders.find((each) => isInside(each, mount ?? followLinks(path)));
    if (hidden === undefined) continue;
    throw failure(
      `the member cannot use ${path}, because its unit hides ${hidden} from it (${option}). ${remedy}`,
    );
  }
}

/** The options of a unit differ in how they unescape, so the few characters that would need it are refused. */
function quoted(path: string): string {
  if (/["'\\$\p{Cc}]/u.test(path)) {
    throw failure(
      `the path ${path} cannot be used in a systemd unit. Choose one without quotes, backslashes and dollar signs`,
    );
  }
  return `"${path.replaceAll('%', '%%')}"`;
}

/**
 * The unit does not depend on the backup's mount: systemd never retries a start whose dependency has failed, so a slow file server would keep
 * every member down. The daemon checks the mount itself. To open a path, systemd has to look it up, which fails or hangs while the file
 * server is away. So the unit opens the folder above the mount point, or the mount point itself if that folder is the root.
 *
 * It must never open a folder below the mount point. systemd would make that a mount of its own, and the kernel does not pass an unmount on to
 * a mount that has another below it. The member would then keep writing to a share that the machine has given up.
 */
function backupLines({ path, mount, mayBeUnshared }: UsedFolder): string[] {
  const opened = mount === undefined ? path : dirname(mount) === '/' ? mount : dirname(mount);
  const guard = mount ?? (mayBeUnshared === true ? UNKNOWN_MOUNT : undefined);
  return [
    `ReadWritePaths=${quoted(`-${opened}`)}`,
    ...(guard === undefined ? [] : [`Environment=${quoted(`${MOUNT_VARIABLE}=${guard}`)}`]),
  ];
}

export const maintenanceText = (marker: string): string =>
  [
    '# "kvutl cluster stop --maintenance" has written this file, and "kvutl cluster start" deletes it.',
    '[Unit]',
    `ConditionPathExists=!${marker}`,
    '',
  ].join('\n');

export function dropInText(
  installation: string,
  folders: readonly UsedFolder[],
  secrets: readonly string[],
): string {
  requireVisible(installation, `Unpack the archive in ${USUAL_INSTALLATION}, and run its kvutl`);
  for (const { path, variable, mount } of folders) {
    requireVisible(
      path,
      `Choose another folder for ${variable}, such as one in /srv or /mnt`,
      mount,
    );
  }
  const backup = folders.find(({ variable }) => variable === variableFor('backupTarget'));
  const written = folders
    .filter((each) => each.isWritten && each !== backup)
    .map(({ path }) => path);
  // If /opt/kv is a link to this release, the unit has to follow it to the next one.
  const isUsual = followLinks(USUAL_INSTALLATION) === installation;
  return [
    '# "kvutl cluster install" replaces this file. Make your own changes with "systemctl edit etcd".',
    '[Unit]',
    '# Without its mounts, the member would write to the disk below them.',
    ...[PRIVATE_DATA_DIR, ...written].map((path) => `RequiresMountsFor=${quoted(path)}`),
    '',
    '[Service]',
    ...(isUsual ? [] : ['ExecStart=', `ExecStart=${quoted(join(installation, 'bin', 'etcd'))}`]),
    ...written.map((path) => `ReadWritePaths=${quoted(path)}`),
    ...(backup ? backupLines(backup) : []),
    `EnvironmentFile=-${ONE_START_PATH}`,
    '# When the member has become ready, root deletes what only that start has needed.',
    `ExecStartPost=-+/bin/rm -f ${[ONE_START_PATH, ...secrets].map(quoted).join(' ')}`,
    '',
  ].join('\n');
}

/** It is installed even without needrestart, which may come later. */
export function needrestartFiles(): NewFile[] {
  const content = readIfPresent(join(INSTALLATION, 'deploy', 'needrestart.conf'));
  return content === undefined ? [] : [{ path: NEEDRESTART_PATH, content, mode: 0o644 }];
}

/** Returns the unit and its drop-in. Throws if the member could not run under them. */
export function unitFiles(
  folders: readonly UsedFolder[],
  secrets: readonly string[],
): [NewFile, NewFile] {
  const unit = readIfPresent(join(INSTALLATION, 'deploy', 'etcd.service'));
  if (unit === undefined) {
    throw failure(
      `this installation has no systemd unit. Unpack the archive in ${USUAL_INSTALLATION} and run its kvutl, or use --foreground`,
    );
  }
  const data = lstatSync(DEFAULT_DATA_DIR, { throwIfNoEntry: false });
  if (data?.isDirectory() === true && data.dev !== statSync(dirname(DEFAULT_DATA_DIR)).dev) {
    throw failure(
      `${DEFAULT_DATA_DIR} is a mount point, but systemd has to make it a link. Mount that disk at ${PRIVATE_DATA_DIR}, and remove the empty ${DEFAULT_DATA_DIR}`,
    );
  }
  return [
    { path: UNIT_PATH, content: unit, mode: 0o644 },
    { path: DROP_IN_PATH, content: dropInText(INSTALLATION, folders, secrets), mode: 0o644 },
  ];
}
