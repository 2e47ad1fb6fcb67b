/** Gives a member its previous flags back if it does not start with new ones. Files, data and programs are never taken back. */
import { join } from 'node:path';
import { exists } from '@kv/mvcc/offline';
import { parseEnv, withVariable } from '../model/env-file.js';
import { differInEffect, installedText } from '../model/installed.js';
import type { Places } from '../model/places.js';
import { deleteFiles, readIfPresent, replaceFiles } from './files.js';
import { readInstalled } from './read-installed.js';
import type { Plan } from './survey.js';

/** These settings carry a revocation or a step of `replace-ca`, so they keep their new values. */
const NEVER_BACK = /^ETCD_(PEER_|CLIENT_)?(CRL|TRUSTED_CA|CERT|KEY)_FILE$/;

/** This file exists from before the settings change until the member has been seen ready, so a repeated install can still go back. */
const previousPath = (places: Places): string => join(places.control, 'previous-settings');

export function forgetPreviousSettings(places: Places): void {
  deleteFiles([previousPath(places)]);
}

export function keepPreviousSettings({ facts, hasStarted }: Plan): void {
  const { places, installed, isReady, isRestartDue } = facts;
  if (installed === undefined || !hasStarted) {
    forgetPreviousSettings(places);
    return;
  }
  const isProven = isReady && !isRestartDue;
  if (isProven || !exists(previousPath(places)))
    replaceFiles([{ path: previousPath(places), content: installed.text, mode: 0o600 }]);
}

/** Returns the earlier settings together with what is never taken back, or undefined if that leaves nothing to take back. */
export function rolledBack(previous: string, present: string): string | undefined {
  const now = parseEnv(present);
  let text = previous;
  for (const [name, value] of now) {
    if (NEVER_BACK.test(name)) text = withVariable(text, { name, value });
  }
  return differInEffect(parseEnv(text), now, true) ? text : undefined;
}

/** Returns whether it has changed the settings. The record stays, so the machine still refuses older copies of the folder. */
export function restorePreviousSettings(places: Places, beforeChange: () => void): boolean {
  const [previous, installed] = [readIfPresent(previousPath(places)), readInstalled(places)];
  const text = previous && installed && rolledBack(previous.toString(), installed.text);
  if (installed === undefined || text === undefined) return false;
  beforeChange();
  replaceFiles([
    { path: places.settings, content: installedText(installed.manifest, text), mode: 0o600 },
  ]);
  return true;
}
