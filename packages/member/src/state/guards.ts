/**
 * The checks that a committed command must pass before it is executed: the CORRUPT alarm, the NOSPACE alarm, then
 * permissions. The first check that fails gives the error. The checks read only replicated state, so all members decide
 * alike. As in etcd, a caller without permission gets the alarm's error if an alarm is active.
 */
import type { AuthState } from '@kv/auth';
import type { Command } from '../requests/command.js';
import type { Alarms } from './alarms.js';
import type { Rejection } from '../requests/outcome.js';
import type { Proposal } from '../requests/proposal.js';
import { callerOf } from '../requests/entry-codec.js';
import { commandProblem, type PermissionView } from './permissions.js';
import { costBytesOf } from './quota-cost.js';

/** The part of the replicated state that the guards read. */
export interface GuardView extends PermissionView {
  readonly alarms: Pick<Alarms, 'isAny' | 'inForce'>;
  readonly auth: PermissionView['auth'] & Pick<AuthState, 'isEnabled'>;
}

/**
 * Returns the reason to reject a command, or undefined to allow it. `entry` is the payload of the command's log entry.
 * `own` is the pending proposal if this member proposed the entry, which saves decoding the caller from `entry`.
 */
type Guard = (
  command: Command,
  view: GuardView,
  entry: Buffer,
  own: Pick<Proposal, 'caller'> | undefined,
) => Rejection | undefined;

const REFUSED_WHEN_CORRUPT: ReadonlySet<Command['type']> = new Set([
  'put',
  'deleteRange',
  'txn',
  'compact',
  'leaseGrant',
  'leaseRevoke',
]);

const refuseWhenCorrupt: Guard = (command, { alarms }) =>
  alarms.isAny && alarms.inForce('corrupt') && REFUSED_WHEN_CORRUPT.has(command.type)
    ? 'corruptCluster'
    : undefined;

const refuseWhenFull: Guard = (command, { alarms }) =>
  alarms.isAny && alarms.inForce('nospace') && costBytesOf(command) > 0 ? 'noSpace' : undefined;

const refuseWithoutPermission: Guard = (command, view, entry, own) =>
  view.auth.isEnabled
    ? commandProblem(command, own === undefined ? callerOf(entry) : own.caller, view)
    : undefined;

const guards: readonly Guard[] = [refuseWhenCorrupt, refuseWhenFull, refuseWithoutPermission];

export const guard: Guard = (command, view, entry, own) => {
  // Fast path: with no active alarm and access control disabled, no guard can reject the command.
  if (!view.alarms.isAny && !view.auth.isEnabled) return undefined;
  for (const each of guards) {
    const rejection = each(command, view, entry, own);
    if (rejection !== undefined) return rejection;
  }
  return undefined;
};
