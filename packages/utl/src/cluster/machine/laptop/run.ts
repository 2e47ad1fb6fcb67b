/** Runs the practice cluster, in the foreground or in the background. */
import { fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { flagsAgainstDebugger } from '@kv/base/signals';
import { system } from '@kv/base/system';
import { failure } from '../../../utility.js';
import { checkSettings } from '../check-settings.js';
import { applyPlan } from '../install.js';
import type { Print } from '../machine.js';
import { readMemberCopy, type MemberCopy } from '../member-copy.js';
import { planInstall } from '../plan.js';
import { findDaemon } from '../programs.js';
import { quoted } from '../quoting.js';
import { endSupervisor, isSupervised } from '../supervisor/control.js';
import { logPath, machinesFolder, practiceMachine, supervisePractice } from './machines.js';
import { openPracticeFolder } from './practice-folder.js';
import { startAll } from './start-all.js';

export interface RunOptions {
  /** The cluster's folder as the user has written it. */
  readonly folder: string;
  readonly port: number | undefined;
  readonly isBackground: boolean;
  readonly waitMs: number;
}

export async function runPractice(options: RunOptions, print: Print): Promise<void> {
  const { folder, port, isBackground, waitMs } = options;
  findDaemon();
  const dir = resolve(folder);
  const wasRunning = isSupervised(machinesFolder(dir));
  if (wasRunning && !isBackground) {
    throw failure(`the cluster is already running. "kvutl cluster stop ${quoted(folder)}" ends it`);
  }
  const names = await openPracticeFolder(dir, port);
  const plans = await Promise.all(
    names.map((name) =>
      planInstall(readMemberCopy(join(folder, name)), practiceMachine(dir, name), false),
    ),
  );
  for (const plan of plans) await checkSettings(plan);
  for (const plan of plans) await applyPlan(plan, print);
  const runsAny = (): boolean =>
    plans.some(({ machine }) => machine.service.currentRun() !== undefined);
  const begin = async (): Promise<void> => {
    const problems = await startAll(plans, waitMs, print);
    if (problems.length > 0) {
      if (!runsAny()) throw failure(problems.join('\n'));
      // The remedies, such as "kvutl cluster replace", need the other members.
      const end = isBackground ? `"kvutl cluster stop ${quoted(folder)}"` : 'Ctrl+C';
      const report = [...problems, `The members that have started keep running until ${end}`].join(
        '\n',
      );
      if (isBackground) throw failure(report);
      print(`${report}.`);
      return;
    }
    print(
      welcome(
        options,
        plans.map(({ copy }) => copy),
      ),
    );
  };
  if (!isBackground) {
    await supervisePractice(dir, begin, print);
    print(`The cluster has stopped. Its data stay in ${folder}, and the same command resumes it.`);
    return;
  }
  if (!wasRunning) await startInBackground(dir);
  try {
    await begin();
  } catch (error) {
    if (!wasRunning && !runsAny()) await endSupervisor(machinesFolder(dir));
    throw error;
  }
}

async function startInBackground(dir: string): Promise<void> {
  const log = join(machinesFolder(dir), '.supervisor.log');
  const output = openSync(log, 'w', 0o600);
  const child = fork(join(import.meta.dirname, 'background', 'main.js'), [dir], {
    execArgv: [...flagsAgainstDebugger()],
    stdio: ['ignore', output, output, 'ipc'],
    // In the caller's process group, the supervisor ends with a script that is interrupted. On Windows, only a detached child outlives us.
    detached: !system.hasSignals,
  });
  closeSync(output);
  await new Promise((resolve, reject) => {
    child.once('message', resolve).once('error', reject);
    child.once('exit', () => {
      reject(failure(`the cluster could not be started. ${log} has the reason`));
    });
  });
  child.disconnect();
  child.unref();
}

function welcome({ folder, isBackground }: RunOptions, copies: readonly MemberCopy[]): string {
  const example = quoted((copies[1] ?? copies[0])?.folder ?? '');
  return [
    'The cluster is ready.',
    ...copies.map(
      ({ manifest: { name, clientUrl } }) =>
        `  ${name}  ${clientUrl}  log: ${logPath(folder, name)}`,
    ),
    '',
    isBackground ? 'To use it:' : 'To use it, in another terminal:',
    `  ${system.hasUnixTerminals ? 'export ' : '$env:'}KVCTL_CLUSTER_DIR=${quoted(resolve(folder))}`,
    '  kvctl put greeting hello',
    '  kvctl doctor',
    '',
    'To stop a member, take its data away, and watch the repair:',
    ...['stop', 'wipe', 'start'].map((command) => `  kvutl cluster ${command} ${example}`),
    '',
    isBackground
      ? `To end the cluster:\n  kvutl cluster stop ${quoted(folder)}`
      : 'Ctrl+C ends the cluster.',
  ].join('\n');
}
