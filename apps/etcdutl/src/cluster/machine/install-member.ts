/** The whole install of one member: its turn, its files, its start, and the way back. `install` and `apply` both end here. */
import { statSync } from 'node:fs';
import { errorOf } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { failure } from '../../utility.js';
import type { Consent, Outcome } from '../model/action.js';
import { snapshotPathOf, type MemberCopy } from '../model/member-copy.js';
import { say } from '../model/message.js';
import { problem, problemOf } from '../model/problem.js';
import { applyPlan, ensureStarted, lockMachine, markForRestart, presentCost } from './install.js';
import type { Machine, Print } from './machine.js';
import { isInMaintenance, staysStopped } from './maintenance.js';
import { awaitMember, requireInstalled } from './readiness.js';
import { forgetPreviousSettings, restorePreviousSettings } from './roll-back.js';
import { explainingSlowStop } from './slow-stop.js';
import { planInstall, type Plan } from './survey.js';
import { takeTurn, type Restart } from './turn.js';

export interface InstallOptions extends Consent {
  readonly rollsBack: boolean;
  readonly waitMs: number;
}

export function explainFullDisk(error: unknown): unknown {
  if (systemCode(error) !== 'ENOSPC' && systemCode(error) !== 'EDQUOT') return error;
  return failure(
    `a disk is full (${errorOf(error).message}). "df -h" shows which. Make room, and repeat the command to complete the install`,
  );
}

/** A plan cannot check this, because `apply` does not send the snapshot for it. */
function requireWholeSnapshot(copy: MemberCopy): void {
  const { folder, snapshot = '', manifest } = copy;
  const path = snapshotPathOf(copy);
  if (path === undefined || statSync(path).size === manifest.snapshot?.bytes) return;
  throw failure(`${folder} is incomplete: ${snapshot} is cut short. Copy the whole folder again`);
}

export async function startAndAwait(
  machine: Machine,
  waitMs: number,
  print: Print,
  expectsAll: boolean = false,
): Promise<Outcome> {
  const { name } = requireInstalled(machine).manifest;
  await explainingSlowStop(name, ensureStarted(machine), print);
  if (isInMaintenance(machine.places)) {
    print(staysStopped(name));
    return 'in-maintenance';
  }
  const isReady = await awaitMember(machine, { waitMs, isExpected: () => expectsAll }, print);
  if (isReady) forgetPreviousSettings(machine.places);
  return isReady ? 'ready' : 'waiting';
}

async function rollBack(
  { machine, summary }: Plan,
  cause: unknown,
  waitMs: number,
  print: Print,
): Promise<never> {
  {
    using _lock = lockMachine(machine);
    const isBack = restorePreviousSettings(machine.places, () => {
      markForRestart(machine.places);
    });
    if (!isBack) throw cause;
  }
  print(`${summary.name} does not start with its new flags, and gets its previous ones back.`);
  const outcome = await startAndAwait(machine, waitMs, print).then(
    (state) =>
      `${state === 'ready' ? 'is ready again' : 'waits for the other members'}. The folder still has the new ones, so correct it before you go on`,
    (error: unknown) =>
      say`has failed too: ${problemOf(error).message}\nThe cause is therefore probably not the new flags, which the folder still has. Remove the cause, and repeat the command`,
  );
  const { code, message } = problemOf(cause);
  throw problem(code, say`${message}\nWith its previous flags, ${summary.name} ${outcome}`);
}

/** Returns undefined if the plan needs no turn. After a change of all CAs, the operator has accepted the downtime. */
function restartOf(plan: Plan): Restart | undefined {
  const { running: settings, summary, facts } = plan;
  if (settings === undefined || summary.action !== 'restart' || summary.dropsAllCas)
    return undefined;
  const isSafe = async (): Promise<boolean> => (await presentCost(plan)) === undefined;
  return { name: summary.name, settings, places: facts.places, voters: facts.voters, isSafe };
}

/** It does not start a member for which no service is available. */
export async function installMember(
  first: Plan,
  options: InstallOptions,
  print: Print,
): Promise<Outcome> {
  const { rollsBack, waitMs } = options;
  requireWholeSnapshot(first.copy);
  await using turn = await takeTurn(restartOf(first), waitMs, print);
  const plan = turn.hasWaited ? await planInstall(first.copy, first.machine, options) : first;
  const { machine, summary } = plan;
  await applyPlan(plan, print);
  if (isInMaintenance(machine.places)) return await startAndAwait(machine, waitMs, print);
  if (!machine.service.isAvailable()) await machine.startSupervisor?.(print);
  if (!machine.service.isAvailable()) return 'stopped';
  // If the member has served until now, the others are no excuse: wrong flags can make them look unreachable.
  const hasServed = rollsBack && summary.isReady && !summary.dropsAllCas;
  try {
    return await startAndAwait(machine, waitMs, print, hasServed);
  } catch (error) {
    const hasExited = problemOf(error).code === 'exited';
    if (!rollsBack || !(hasExited || (hasServed && summary.action === 'restart'))) throw error;
    return await rollBack(plan, error, waitMs, print);
  }
}
