/**
 * Access control as replicated state: every member executes the same operations and gives the same answers.
 *
 * - A1. A user who does not exist may do nothing; one with the role `root` may do everything.
 * - A2. Each change but turning it on raises the revision by one, so that what was decided before a change can be told from what was
 *   decided after it.
 * - A3. While access control is on there is a user `root` with the role `root`.
 */
import { AuthRecords, type AuthRows } from './auth-records.js';
import type { AuthBucket, AuthRowReader } from './auth-rows.js';
import type { Access, AuthRole, AuthUser, KeyRange } from './model.js';
import { compareNames } from './names.js';
import type { AuthOperation, AuthProblem } from './operation.js';
import { runOperation } from './operations.js';
import { UserPermissions, type Explanation } from './user-permissions.js';

export class AuthState {
  readonly #records = new AuthRecords();
  /** These three are made when they are first asked for, and dropped by each change. */
  readonly #permissions = new Map<string, UserPermissions>();
  #userNames: readonly string[] | undefined;
  #roleNames: readonly string[] | undefined;

  /** Whether permissions are looked at. While they are not, everything is allowed. */
  get isEnabled(): boolean {
    return this.#records.isEnabled;
  }

  /** Counts changes; 1 before the first. */
  get revision(): number {
    return this.#records.revision;
  }

  /** Replaces everything by what is stored: at the start, and after a snapshot. */
  load(bucket: (name: AuthBucket) => AuthRowReader): void {
    this.#forgetDerived();
    this.#records.load(bucket);
  }

  /** Executes an operation and writes its rows. Returns why it was refused; then nothing has changed. */
  execute(operation: AuthOperation, rows: AuthRows): AuthProblem | undefined {
    const result = runOperation(this.#records, operation, rows);
    if (result === 'unchanged') return undefined;
    if (result !== 'changed') return result;
    this.#records.raiseRevision(rows);
    this.#forgetDerived();
    return undefined;
  }

  /** Whether the user may do this with every key of the range. Does not ask whether access control is on. */
  may(userName: string, access: Access, range: KeyRange): boolean {
    return this.permissionsOf(userName)?.may(access, range) ?? false;
  }

  /** The same with reasons: which roles grant it, or which keys are missing. For messages and audits; slower than {@link may}. */
  explain(userName: string, access: Access, range: KeyRange): Explanation {
    const permissions = this.permissionsOf(userName);
    return permissions?.explain(access, range) ?? { allowed: false, missing: [range] };
  }

  /** Whether the user exists and has the role `root`. */
  isAdmin(userName: string): boolean {
    return this.permissionsOf(userName)?.isAdmin ?? false;
  }

  findUser(name: string): AuthUser | undefined {
    return this.#records.users.get(name);
  }

  findRole(name: string): AuthRole | undefined {
    return this.#records.roles.get(name);
  }

  /** Ascending by their bytes. */
  userNames(): readonly string[] {
    return (this.#userNames ??= [...this.#records.users.keys()].sort(compareNames));
  }

  /** Ascending by their bytes. */
  roleNames(): readonly string[] {
    return (this.#roleNames ??= [...this.#records.roles.keys()].sort(compareNames));
  }

  /** What the user may do now, or undefined if there is no such user. The result never changes, and is the same object until the next change. */
  permissionsOf(userName: string): UserPermissions | undefined {
    const known = this.#permissions.get(userName);
    if (known !== undefined) return known;
    const user = this.#records.users.get(userName);
    if (user === undefined) return undefined;
    const roles = user.roles.flatMap((name) => this.#records.roles.get(name) ?? []);
    const made = new UserPermissions(user, roles);
    this.#permissions.set(userName, made);
    return made;
  }

  #forgetDerived(): void {
    this.#permissions.clear();
    this.#userNames = undefined;
    this.#roleNames = undefined;
  }
}
