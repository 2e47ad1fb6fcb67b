/** The settings of a member's folder that is not installed yet. Its files may exist only in memory, so that no key touches a temporary folder. */
import { join } from 'node:path';
import { localSettings } from '../model/installed.js';
import type { MemberCopy } from '../model/member-copy.js';
import type { Places } from '../model/places.js';
import type { Settings } from '../model/settings.js';
import { readIfPresent } from './files.js';

class CopiedSettings extends Map<string, string> {
  /** By the paths that the settings have. */
  readonly files: ReadonlyMap<string, Buffer>;

  constructor(copy: MemberCopy, places: Places) {
    super(localSettings(copy.settings, { ...places, files: copy.folder }));
    this.files = new Map([...copy.files].map(([name, bytes]) => [join(copy.folder, name), bytes]));
  }
}

/** The settings of the copy, with the paths that its files have before they are installed. */
export const settingsInPlace = (copy: MemberCopy, places: Places): Settings =>
  new CopiedSettings(copy, places);

/** Reads a file that these settings name. Returns undefined if it is missing. */
export const readNamedFile = (settings: Settings, path: string): Buffer | undefined =>
  (settings instanceof CopiedSettings ? settings.files.get(path) : undefined) ??
  readIfPresent(path);
