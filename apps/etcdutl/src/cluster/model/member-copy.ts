/** A member's folder, read into memory. */
import { join } from 'node:path';
import { namesInSetting, type MemberManifest } from './member-folder.js';
import type { Settings } from './settings.js';

/** The files of a member's folder that a command is about to write, by their names. Undefined stands for a file that it will remove. */
export type PendingFiles = ReadonlyMap<string, Buffer | undefined>;

export interface MemberCopy {
  readonly folder: string;
  readonly manifest: MemberManifest;
  /** The text of `etcd.env`. */
  readonly text: string;
  readonly settings: Settings;
  /** The files that the settings name, by their names. A one-time secret is absent once it has been installed. */
  readonly files: ReadonlyMap<string, Buffer>;
  /** The name of the snapshot to restore, unless it has been installed. It is too large for `files`. */
  readonly snapshot?: string | undefined;
  /** Set if the folder has arrived in memory. `folder` is then no path, and the snapshot, if there is one, is read from `snapshotPath`. */
  readonly received?: { readonly snapshotPath?: string | undefined };
  /** The IP addresses in the member's certificate. */
  readonly certifiedAddresses: readonly string[];
  /** When that certificate expires. */
  readonly expiry?: Date;
}

/** Returns the content of the file that this variable names. */
export const fileNamedBy = (
  { settings, files }: Pick<MemberCopy, 'settings' | 'files'>,
  variable: string,
): Buffer | undefined => files.get(namesInSetting(settings.get(variable))[0] ?? '');

/** Returns where the copy's snapshot can be read, or undefined if it has none. */
export const snapshotPathOf = ({ folder, snapshot, received }: MemberCopy): string | undefined =>
  snapshot && (received ? received.snapshotPath : join(folder, snapshot));
