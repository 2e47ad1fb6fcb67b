/** The one check of a member's settings. `init` and `set` make it on the workstation, and every plan makes it for edits too. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { editDistance, errorOf, fieldsOf, textIn } from '@kv/base';
import { FLAG_AGAINST_DEBUGGER } from '@kv/base/signals';
import { hasWireText } from '@kv/proto/errors';
import { findDaemon } from '../installation.js';
import { SWITCHES, configOf, type Settings } from '../model/settings.js';

const CHECK_MS_MAX = 300_000;
/** An empty store already takes a part of this. A smaller number was meant in another unit. */
const QUOTA_BYTES_MIN: number = 1024 * 1024;

/** Runs the daemon so that it exits after it has read its settings. Rejects with its message if they are invalid. */
export async function askDaemon(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  cwd?: string,
): Promise<string> {
  const line = [FLAG_AGAINST_DEBUGGER, findDaemon(), ...args];
  const options = { env, cwd, timeout: CHECK_MS_MAX, windowsHide: true };
  try {
    return (await promisify(execFile)(process.execPath, line, options)).stdout;
  } catch (cause) {
    const stderr = textIn(fieldsOf(cause)['stderr'])?.trim();
    throw new Error(stderr || errorOf(cause).message, { cause });
  }
}

/** The variables of the user's shell must not change the member's settings. */
export const inheritedVariables = (): [string, string | undefined][] =>
  Object.entries(process.env).filter(
    ([name]) => !/^(ETCD_.*|NOTIFY_SOCKET|KV_WORKING_DIRECTORIES)$/i.test(name),
  );

/** Returns what the daemon would accept, although it does harm. */
export function harmOf(settings: Settings, before: Settings): string | undefined {
  const [config, former] = [configOf(settings), configOf(before)];
  if (config.forcesNewCluster) {
    return 'ETCD_FORCE_NEW_CLUSTER would remove all other members at every start. Delete that line. After a lost quorum, use "kvutl cluster start --force-new-cluster"';
  }
  if (config.configFile !== undefined && former.configFile === undefined)
    return 'with ETCD_CONFIG_FILE, the member would ignore all its other settings';
  const bytes = config.quotaBytes;
  if (bytes !== former.quotaBytes && bytes > 0 && bytes < QUOTA_BYTES_MIN) {
    return `a quota of ${bytes} bytes would stop all writes. The unit of quota-backend-bytes is bytes, so 8 GiB is 8589934592`;
  }
  for (const name of SWITCHES) {
    const value = settings.get(name) ?? '';
    if (value !== before.get(name) && !['', 'on', 'off'].includes(value))
      return `the member would ignore ${name}=${value}, because the value is neither "on" nor "off"`;
  }
  return undefined;
}

let known: Promise<readonly string[]> | undefined;

/** A member only logs a variable that it does not know, and runs without it. The daemon's help is the one list of flags. */
async function misspellingAmong(names: readonly string[]): Promise<string | undefined> {
  for (const name of names) {
    const flags = await (known ??= askDaemon(['--help'], process.env).then(
      (help) => help.match(/(?<=^ {2}--)\S+/gm) ?? [],
    ));
    const flag = name
      .replace(/^ETCD_/, '')
      .toLowerCase()
      .replaceAll('_', '-');
    if (!name.startsWith('ETCD_')) {
      if (!flags.includes(flag)) continue;
      return `the member would ignore ${name}; did you mean ETCD_${name.toUpperCase()}?`;
    }
    if (flags.includes(flag)) continue;
    const [near] = flags
      .filter((each) => editDistance(flag, each) <= Math.max(1, each.length / 4))
      .sort((a, b) => editDistance(flag, a) - editDistance(flag, b));
    const advice = near === undefined ? '`etcd --help` lists them' : `did you mean ${near}?`;
    return `etcd has no flag ${flag}; ${advice}`;
  }
  return undefined;
}

function hasDaemon(): boolean {
  try {
    return findDaemon() !== '';
  } catch {
    return false;
  }
}

/**
 * `before` has the settings that were accepted earlier. A workstation may have no daemon, and the plan then completes the check.
 * `isUpgrade` says that other programs have accepted them, which proves nothing about these.
 */
export async function settingsProblem(
  settings: Settings,
  before: Settings,
  isUpgrade: boolean = false,
): Promise<string | undefined> {
  const harm = harmOf(settings, before);
  const names = [...settings.keys()];
  const isSame =
    settings.size === before.size && names.every((name) => settings.get(name) === before.get(name));
  if (harm !== undefined || (isSame && !isUpgrade) || !hasDaemon()) return harm;
  const env = Object.fromEntries([...inheritedVariables(), ...settings]);
  const [misspelling, refusal] = await Promise.all([
    misspellingAmong(names.filter((name) => !before.has(name))),
    askDaemon([], { ...env, KV_CHECK_SETTINGS: 'only' }).then(
      () => undefined,
      (error: unknown) => errorOf(error).message,
    ),
  ]);
  if (misspelling !== undefined || refusal === undefined) return misspelling;
  const needsBytes = hasWireText(refusal, 'invalidSizeVariable');
  return needsBytes ? `${refusal}. Give a number of bytes without a unit` : refusal;
}
