/** Runs the practice cluster, in the foreground or in the background. */
import { join, resolve } from 'node:path';
import { system } from '@kv/base/system';
import { failure } from '../../../utility.js';
import { findDaemon } from '../../installation.js';
import type { MemberCopy } from '../../model/member-copy.js';
import { quoted } from '../../model/quoting.js';
import { applyPlan } from '../install.js';
import type { Print } from '../machine.js';
import { readMemberCopy } from '../member-copy.js';
import { startInBackground } from '../supervisor/background.js';
import { endSupervisor, isSupervised } from '../supervisor/control.js';
import { planInstall } from '../survey.js';
import {
  isPracticeCluster,
  logPath,
  machinesFolder,
  practiceMachine,
  supervisePractice,
} from './machines.js';
import { openPracticeFolder } from './practice-folder.js';
import { startAll } from './start-all.js';

export interface RunOptions {
  /** The cluster's folder as the user has written it. */
  readonly folder: string;
  readonly port: number | undefined;
  readonly isBackground: boolean;
  readonly waitMs: number;
}

async function startSupervisor(dir: string): Promise<void> {
  await startInBackground({
    entry: join(import.meta.dirname, 'background', 'main.js'),
    args: [dir],
    log: join(machinesFolder(dir), '.supervisor.log'),
    // On Windows, only a detached child outlives us.
    isDetached: !system.hasSignals,
  });
}

/** Lets a command start the members of a practice cluster that is stopped. It starts none itself, and leaves any other cluster alone. */
export async function wakePractice(folder: string, print: Print): Promise<void> {
  const dir = resolve(folder);
  if (!isPracticeCluster(dir) || isSupervised(machinesFolder(dir))) return;
  await startSupervisor(dir);
  print(
    `The practice cluster now runs in the background, until "kvutl cluster stop ${quoted(folder)}".`,
  );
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
      planInstall(readMemberCopy(join(folder, name)), practiceMachine(dir, name), {
        setsAside: false,
      }),
    ),
  );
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
  if (!wasRunning) await startSupervisor(dir);
  try {
    await begin();
  } catch (error) {
    if (!wasRunning && !runsAny()) await endSupervisor(machinesFolder(dir));
    throw error;
  }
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
