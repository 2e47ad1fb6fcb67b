/** Reads the settings that an install has left on this machine. */
import { parseInstalled, type Installed } from '../model/installed.js';
import type { Places } from '../model/places.js';
import { readIfPresent } from './files.js';

/** Returns undefined if the machine has no settings, or some that we have not installed. */
export const readInstalled = (places: Places): Installed | undefined =>
  parseInstalled(readIfPresent(places.settings)?.toString() ?? '', places);
