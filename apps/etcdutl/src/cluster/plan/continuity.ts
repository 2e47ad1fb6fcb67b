/** Decides whether a member's folder continues what a machine has: the same member, a later change, and the same data. */
import { withVariable } from '../model/env-file.js';
import { haveSameToken, type Installed } from '../model/installed.js';
import type { MemberCopy } from '../model/member-copy.js';
import { ANCESTRY_MAX, RESTORE_KEY_FILE } from '../model/member-folder.js';
import { byPlace, onFolder, say, type Message } from '../model/message.js';
import { LABEL_VARIABLE, configOf } from '../model/settings.js';
import type { Holdings } from './facts.js';

export interface Continuity {
  /** The folder, with the label of the member's data among its settings. */
  readonly copy: MemberCopy;
  readonly isSameMember: boolean;
  /** Whether the folder means the data that the installed member has created. */
  readonly continues: boolean;
  /** Whether the machine has the member of an adopted cluster, which no install has started yet. */
  readonly takesOver: boolean;
  readonly keepsData: boolean;
  /** Whether the member has run on the data that it keeps, so that it ignores its initial settings. */
  readonly hasStarted: boolean;
  /** Whether the folder has a restore that, as far as its author knew, has not happened yet. */
  readonly bringsRestore: boolean;
}

/** A new label follows from the token, so a cancelled restore leads back to the label of the data that it has displaced. */
function withLabel(copy: MemberCopy, continued: Installed | undefined): MemberCopy {
  const { manifest, settings, text } = copy;
  const value =
    continued?.settings.get(LABEL_VARIABLE) ??
    [manifest.clusterId, configOf(settings).token, manifest.name].join('/');
  return {
    ...copy,
    settings: new Map(settings).set(LABEL_VARIABLE, value),
    text: withVariable(text, { name: LABEL_VARIABLE, value }),
  };
}

export function continuityOf(given: MemberCopy, { installed, data }: Holdings): Continuity {
  const { manifest, settings, files, snapshot } = given;
  const isSameMember =
    installed?.manifest.clusterId === manifest.clusterId &&
    installed.manifest.name === manifest.name;
  const hasSameToken = installed !== undefined && haveSameToken(installed.settings, settings);
  // A folder that adopts the data cannot mean those of a restore which has not happened.
  const continues =
    isSameMember &&
    (manifest.adoptsData === true
      ? hasSameToken || data.installedHasWal
      : installed.manifest.dataId === manifest.dataId);
  const copy = withLabel(given, continues ? installed : undefined);
  const takesOver =
    installed === undefined &&
    data.hasWal &&
    data.etcdId !== undefined &&
    data.etcdId === manifest.takesOver;
  const isForeign = data.hasMemberData && data.label !== copy.settings.get(LABEL_VARIABLE);
  const keepsData = takesOver || (continues && !isForeign);
  return {
    copy,
    isSameMember,
    continues,
    takesOver,
    keepsData,
    hasStarted: keepsData && data.hasWal,
    bringsRestore: (files.has(RESTORE_KEY_FILE) || snapshot !== undefined) && !hasSameToken,
  };
}

/** Refuses a folder that lacks a change which the machine already has. An install record without an ancestry is judged by its counter alone. */
export function ancestryRefusal(
  { folder, manifest }: MemberCopy,
  { manifest: own }: Installed,
): Message | undefined {
  const { version, ancestry = [], supersedesBelow = 0 } = manifest;
  const remedy = say`If the cluster's folder is itself an old copy, use the current one. If that is lost, first run ${onFolder('sync')}`;
  if (version < own.version) {
    return say`${folder} is an older copy (version ${version}) than the installed one (version ${own.version}). ${byPlace("Copy the member's folder again. ", '')}${remedy}`;
  }
  const last = own.ancestry?.at(-1);
  const isForgotten = ancestry.length === ANCESTRY_MAX && version - own.version >= ANCESTRY_MAX;
  if (last === undefined || ancestry.includes(last) || isForgotten || own.version < supersedesBelow)
    return undefined;
  return [
    `${folder} does not descend from the installed folder: another copy of the cluster's folder was changed and installed, and this one would take that back. `,
    ...say`Repeat your change in that copy. If it is lost, first run ${onFolder('sync')}`,
  ];
}
