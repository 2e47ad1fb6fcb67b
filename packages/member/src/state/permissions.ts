/**
 * Decides whether a caller may make a request while access control is enabled. Log entries, reads and all other
 * requests use these same checks (etcd v3.7.1 server/etcdserver/apply/auth.go, server/auth/store.go).
 */
import type { Access, AuthState, KeyRange } from '@kv/auth';
import type { LeaseId, Lessor } from '@kv/lease';
import type { Caller } from '../requests/caller.js';
import type {
  Command,
  DeleteRangeCommand,
  PutCommand,
  TxnCommand,
  TxnOp,
} from '../requests/command.js';
import type { PermissionProblem } from '../requests/outcome.js';

export interface PermissionView {
  readonly auth: Pick<AuthState, 'isAdmin' | 'may' | 'revision' | 'findUser'>;
  readonly lessor: Pick<Lessor, 'has' | 'unsortedKeys'>;
}

type Problem = PermissionProblem | undefined;

/**
 * Returns the reason why the caller may not execute this command, or undefined if it is allowed. Only writes of keys,
 * lease revocations and changes to users and roles are checked here. Other commands were authorized before they were
 * proposed.
 */
export function commandProblem(
  command: Command,
  caller: Caller | undefined,
  view: PermissionView,
): Problem {
  switch (command.type) {
    case 'put':
      return putProblem(command, caller, view);
    case 'deleteRange':
      return deletionProblem(command, caller, view);
    case 'txn':
      return txnProblem(command, caller, view);
    case 'leaseRevoke':
      return leaseProblem(command.id, 'write', caller, view);
    case 'auth':
      return adminProblem(caller, view);
    default:
      return undefined;
  }
}

/**
 * Checks that the caller has the given access to every key in the range. The check also fails if users or roles have
 * changed since the caller was authenticated.
 */
export function rangeProblem(
  range: KeyRange,
  access: Access,
  caller: Caller | undefined,
  { auth }: Pick<PermissionView, 'auth'>,
): Problem {
  if (caller === undefined) return 'userEmpty';
  if (caller.authRevision < auth.revision) return 'authOldRevision';
  return auth.may(caller.user, access, range) ? undefined : 'permissionDenied';
}

/**
 * Checks that the caller is an administrator. Only the user's current roles count, so it does not matter whether users
 * or roles have changed since the caller was authenticated.
 */
export function adminProblem(
  caller: Caller | undefined,
  { auth }: Pick<PermissionView, 'auth'>,
): Problem {
  if (caller === undefined) return 'userEmpty';
  if (auth.isAdmin(caller.user)) return undefined;
  return auth.findUser(caller.user) === undefined ? 'userNotFound' : 'permissionDenied';
}

/**
 * Checks that the caller has the given access to every key that is attached to the lease. The check passes if the lease
 * does not exist.
 */
export function leaseProblem(
  id: LeaseId,
  access: Access,
  caller: Caller | undefined,
  view: PermissionView,
): Problem {
  const { lessor } = view;
  if (!lessor.has(id) || adminProblem(caller, view) === undefined) return undefined;
  for (const key of lessor.unsortedKeys(id)) {
    const problem = rangeProblem({ type: 'single', key }, access, caller, view);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/**
 * Checks the compares and both branches of a Txn, including nested Txns, regardless of which branch would run.
 * Otherwise, whether the request is denied would depend on the stored data, and could reveal data that the caller may
 * not read.
 */
export function txnProblem(
  { compares, success, failure }: TxnCommand,
  caller: Caller | undefined,
  view: PermissionView,
): Problem {
  for (const { range } of compares) {
    const problem = rangeProblem(range, 'read', caller, view);
    if (problem !== undefined) return problem;
  }
  for (const ops of [success, failure]) {
    for (const op of ops) {
      const problem = opProblem(op, caller, view);
      if (problem !== undefined) return problem;
    }
  }
  return undefined;
}

function opProblem(op: TxnOp, caller: Caller | undefined, view: PermissionView): Problem {
  switch (op.type) {
    case 'range':
      return rangeProblem(op.query.range, 'read', caller, view);
    case 'put':
      return putProblem(op, caller, view);
    case 'deleteRange':
      return deletionProblem(op, caller, view);
    case 'txn':
      return txnProblem(op, caller, view);
    case 'empty':
      return undefined;
  }
}

/**
 * Checks the permissions for a put. A put with a lease also needs write access to the keys that are already attached to
 * the lease, because all keys of a lease are deleted together.
 */
function putProblem(
  { key, lease, prevKv }: PutCommand,
  caller: Caller | undefined,
  view: PermissionView,
): Problem {
  const range = { type: 'single', key } as const;
  return (
    rangeProblem(range, 'write', caller, view) ??
    leaseProblem(lease, 'write', caller, view) ??
    (prevKv ? rangeProblem(range, 'read', caller, view) : undefined)
  );
}

function deletionProblem(
  { range, prevKv }: DeleteRangeCommand,
  caller: Caller | undefined,
  view: PermissionView,
): Problem {
  return (
    rangeProblem(range, 'write', caller, view) ??
    (prevKv ? rangeProblem(range, 'read', caller, view) : undefined)
  );
}
