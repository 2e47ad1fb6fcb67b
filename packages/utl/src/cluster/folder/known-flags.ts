/** Finds mistyped settings. A member only logs a variable that it does not know, and runs without it. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { editDistance } from '@kv/base';
import { failure } from '../../utility.js';
import { findDaemon } from '../machine/programs.js';

let known: Promise<readonly string[] | undefined> | undefined;

/** The daemon's help is the one list of flags. A workstation may have no daemon, and then `install` does the check. */
async function askDaemon(): Promise<readonly string[] | undefined> {
  let daemon: string;
  try {
    daemon = findDaemon();
  } catch {
    return undefined;
  }
  const { stdout } = await promisify(execFile)(process.execPath, [daemon, '--help']);
  return stdout.match(/(?<=^ {2}--)\S+/gm) ?? undefined;
}

/** Throws if a name begins with `ETCD_` but stands for no flag. `where` is the file that has it. */
export async function checkVariables(names: Iterable<string>, where?: string): Promise<void> {
  for (const name of names) {
    if (!name.startsWith('ETCD_')) continue;
    const flag = name.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-');
    const flags = await (known ??= askDaemon());
    if (flags === undefined || flags.includes(flag)) continue;
    const [near] = flags
      .filter((each) => editDistance(flag, each) <= Math.max(1, each.length / 4))
      .sort((a, b) => editDistance(flag, a) - editDistance(flag, b));
    const place = where === undefined ? '' : `${where} sets ${name}, but `;
    const advice = near === undefined ? '`etcd --help` lists them' : `did you mean ${near}?`;
    throw failure(`${place}etcd has no flag ${flag}; ${advice}`);
  }
}
