/**
 * The installed settings. A comment in them records which member they belong to, so one rename changes both. With a separate record, a crash
 * could leave a restored member's new data labelled as the old, and the next install would set those aside.
 */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { parseEnv } from './env-file.js';
import type { MemberCopy } from './member-copy.js';
import { INSTALLED_PATH, parseManifest, type MemberManifest } from './member-folder.js';
import { DEFAULT_DATA_DIR, type Places } from './places.js';
import { configOf, type Settings } from './settings.js';

/** The record of an install from a folder of format 1 has only the manifest. */
export interface InstallRecord extends MemberManifest {
  /** The programs that have installed the member. */
  readonly programs?: string;
  /** The names of all files that were ever installed for it. */
  readonly files?: readonly string[];
}

export interface Installed {
  readonly manifest: InstallRecord;
  /** The settings as the folder had them, without our comments. */
  readonly text: string;
  /** The settings, with the paths that the files have on this machine. */
  readonly settings: Settings;
  /** Whether a setting has been changed in the installed file. */
  readonly isEdited: boolean;
}

const NOTICE = `# "kvutl cluster install" replaces this file, and needs the next line. Edit etcd.env in the member's folder instead.`;
const RECORD = /^# installed: (\w+) (\{.*\})\r?$/m;

const DATA_PATH = new RegExp(`(?<=^|,)${DEFAULT_DATA_DIR}(?=/|$)`, 'g');

/** In these settings, /var/lib/etcd does not stand for the data directory. A practice cluster's folder may be there, and its backup must outlive the data. */
const BACKUP_SETTINGS = ['ETCD_BACKUP_DIR', 'ETCD_INITIAL_RESTORE_FROM'];

const digestOf = (settings: Settings): string =>
  createHash('sha256')
    .update(JSON.stringify([...settings].sort()))
    .digest('hex');

export function installedText(record: InstallRecord, text: string): string {
  const short = { ...record, generated: undefined, ancestry: record.ancestry?.slice(-1) };
  return `${NOTICE}\n# installed: ${digestOf(parseEnv(text))} ${JSON.stringify(short)}\n\n${text}`;
}

export function recordOf(
  copy: MemberCopy,
  before: Installed | undefined,
  programs: string,
): InstallRecord {
  const files = new Set([...(before?.manifest.files ?? []), ...copy.files.keys()]);
  return { ...copy.manifest, programs, files: [...files] };
}

/** Replaces a server's paths with this machine's, so that the same settings work in the practice cluster. */
export function localSettings(settings: Settings, places: Places): Settings {
  const local = (name: string, value: string): string =>
    value
      .replace(DATA_PATH, (path) => (BACKUP_SETTINGS.includes(name) ? path : places.data))
      .replace(INSTALLED_PATH, (_, file: string) => join(places.files, file));
  return new Map([...settings].map(([name, value]) => [name, local(name, value)]));
}

export function parseInstalled(text: string, places: Places): Installed | undefined {
  const [, digest, record] = RECORD.exec(text) ?? [];
  if (record === undefined) return undefined;
  const settings = parseEnv(text, places.settings);
  return {
    manifest: parseManifest(record, places.settings),
    text: text.replace(NOTICE, '').replace(RECORD, '').trimStart(),
    settings: localSettings(settings, places),
    isEdited: digestOf(settings) !== digest,
  };
}

export const secretPaths = ({ secrets }: MemberManifest, places: Places): string[] =>
  secrets.map((name) => join(places.files, name));

/** Whether a member has to restart to get from one to the other. A member with a WAL ignores the initial settings. */
export function differInEffect(before: Settings, after: Settings, hasWal: boolean): boolean {
  return [...before.keys(), ...after.keys()]
    .filter((name) => !(hasWal && name.startsWith('ETCD_INITIAL_')))
    .some((name) => before.get(name) !== after.get(name));
}

/** Only a restore, or its cancellation, changes a cluster's token. */
export const haveSameToken = (a: Settings, b: Settings): boolean =>
  configOf(a).token === configOf(b).token;
