/** Runs the member as the unit `etcd`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { exists } from '@kv/mvcc/offline';
import { failure } from '../../../utility.js';
import type { LogRequest } from '../../model/action.js';
import { deleteFiles, isCurrent, replaceFiles } from '../files.js';
import { exitReason } from '../log-lines.js';
import { pause, type Needs, type Preparation, type Print, type Service } from '../machine.js';
import type { UsedFolder } from './folders.js';
import { runTool } from './tools.js';
import {
  DROP_IN_PATH,
  MAINTENANCE_PATH,
  maintenanceText,
  NEEDRESTART_PATH,
  needrestartFiles,
  ONE_START_PATH,
  UNIT_PATH,
  unitFiles,
} from './unit.js';

const UNIT = 'etcd.service';

/** This is the test of sd_booted(3). */
export const hasSystemd = (): boolean => existsSync('/run/systemd/system');

export function systemctl(...args: string[]): string {
  const output = runTool('systemctl', args);
  if (output === undefined) throw failure('systemctl is not on the PATH');
  return output;
}

function show(...properties: string[]): string[] {
  const output = systemctl('show', `--property=${properties.join(',')}`, UNIT);
  return properties.map((name) => new RegExp(`^${name}=(.*)`, 'm').exec(output)?.[1] ?? '');
}

async function restartUnit(): Promise<void> {
  const [before] = show('InvocationID');
  // systemd completes this job even if the command is interrupted. The job lasts until the member is ready, which may need other machines.
  systemctl('restart', '--no-block', UNIT);
  for (;;) {
    const [invocation, pid, job] = show('InvocationID', 'MainPID', 'Job');
    if ((invocation !== before && Number(pid) > 0) || !(Number(job) > 0)) return;
    await pause();
  }
}

function lastExit(): string {
  const [invocation = ''] = show('InvocationID');
  const filter = invocation === '' ? `--unit=${UNIT}` : `_SYSTEMD_INVOCATION_ID=${invocation}`;
  const log = runTool('journalctl', [filter, '--output=cat', '--lines=20', '--quiet']) ?? '';
  return exitReason(log.trim().split('\n')).text;
}

export const systemdService: Service = {
  isAvailable: () => true,
  currentRun() {
    const [pid, invocation] = show('MainPID', 'InvocationID');
    return Number(pid) > 0 ? invocation : undefined;
  },
  restart() {
    deleteFiles([ONE_START_PATH]);
    return restartUnit();
  },
  async forceNewCluster() {
    replaceFiles([{ path: ONE_START_PATH, content: 'ETCD_FORCE_NEW_CLUSTER=true\n', mode: 0o600 }]);
    try {
      await restartUnit();
    } finally {
      deleteFiles([ONE_START_PATH]);
    }
  },
  stop() {
    if (show('ActiveState')[0] !== 'inactive') systemctl('stop', UNIT);
    return Promise.resolve();
  },
  describeExit: () => `"journalctl -u etcd" shows its log.\n${lastExit()}`.trim(),
  lastFailure() {
    const [pid, result = '', status = ''] = show('MainPID', 'Result', 'ExecMainStatus');
    if (Number(pid) > 0 || result === 'success' || result === '') return undefined;
    // "protocol" stands for an exit with the code 0 before the member was ready, as after its removal.
    if (result === 'exit-code' || result === 'protocol') return lastExit() || `exit code ${status}`;
    return `systemd reports the result "${result}"`;
  },
};

export function holdUnit(marker: string | undefined): void {
  if (marker === undefined) deleteFiles([MAINTENANCE_PATH]);
  else replaceFiles([{ path: MAINTENANCE_PATH, content: maintenanceText(marker), mode: 0o644 }]);
  systemctl('daemon-reload');
}

/** The journal of the unit also has systemd's own lines, which say why a member did not start at all. */
export async function printJournal(
  { lines, follows }: LogRequest,
  print: Print,
  signal: AbortSignal,
): Promise<void> {
  const range = [`--lines=${lines || 'all'}`, ...(follows ? ['--follow'] : [])];
  const args = [`--unit=${UNIT}`, '--output=cat', '--all', '--quiet', '--no-pager', ...range];
  const child = spawn('journalctl', args, { stdio: ['ignore', 'pipe', 'pipe'] });
  await once(child, 'spawn');
  const closed = once(child, 'close') as Promise<[number | null]>;
  const complaint = text(child.stderr);
  try {
    for await (const line of createInterface({ input: child.stdout, signal })) print(line);
    if (!signal.aborted && (await closed)[0] !== 0)
      throw failure(`journalctl failed: ${(await complaint).trim()}`);
  } finally {
    child.kill();
  }
}

export function prepareUnit(
  { secrets, isFirstInstall, takesOver }: Needs,
  folders: readonly UsedFolder[],
): Omit<Preparation, 'provide'> {
  const files = unitFiles(folders, secrets);
  const [fragment = '', state] = show('FragmentPath', 'LoadState');
  if (state === 'masked')
    throw failure('the unit etcd is masked. Run "systemctl unmask etcd" first');
  const isForeign = isFirstInstall && fragment !== '' && !isCurrent(files[0]);
  if (isForeign && fragment !== UNIT_PATH) {
    // An upgrade or a removal of that package would restart our member, or delete its settings and data.
    throw failure(
      takesOver === true
        ? `a package has installed etcd's unit ${fragment}, and its upgrade or removal would stop the member. Copy that unit to ${UNIT_PATH}, remove the package without purging it, start the unit again, and repeat the command`
        : `a package has installed etcd's unit ${fragment}. To keep using its data, follow docs/guides/migrate.md. Otherwise remove that package first`,
    );
  }
  return {
    foreignFiles: isForeign ? [`${UNIT_PATH}.d`, UNIT_PATH].filter(exists) : [],
    needsRestart: !files.every(isCurrent),
    register() {
      replaceFiles([...files, ...needrestartFiles()]);
      // This also makes systemd load the files again.
      systemctl('enable', UNIT);
    },
  };
}

/** What the operator has added with "systemctl edit" stays. */
export function removeUnit(): void {
  if (exists(UNIT_PATH)) systemctl('disable', UNIT);
  deleteFiles([DROP_IN_PATH, MAINTENANCE_PATH, NEEDRESTART_PATH, UNIT_PATH]);
  systemctl('daemon-reload');
}
