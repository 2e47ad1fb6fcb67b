/** What one user may do, from all of the user's roles: made once, and asked at each request. */
import {
  covers,
  gapsIn,
  holds,
  intervalOfPermission,
  intervalOfRange,
  mergeIntervals,
  overlaps,
  rangeOfInterval,
  type Interval,
} from './intervals.js';
import { PermissionType, ROOT } from './model.js';
import type { Access, AuthRole, AuthUser, KeyRange, Permission } from './model.js';

/** Why a user may do something, or what is missing. */
export type Explanation =
  /** `roles`: those whose permissions have a part in it, or `root`. Ascending. */
  | { readonly allowed: true; readonly roles: readonly string[] }
  /** `missing`: the parts of the range that no role grants, ascending; the whole range for a user who does not exist. */
  | { readonly allowed: false; readonly missing: readonly KeyRange[] };

export class UserPermissions {
  readonly isAdmin: boolean;
  readonly #roles: readonly AuthRole[];
  readonly #merged: Readonly<Record<Access, readonly Interval[]>>;

  /** `roles`: those of the user that exist. */
  constructor(user: AuthUser, roles: readonly AuthRole[]) {
    this.isAdmin = user.roles.includes(ROOT);
    this.#roles = roles;
    const merged = (access: Access): readonly Interval[] =>
      mergeIntervals(roles.flatMap((role) => intervalsOf(role, access)));
    this.#merged = { read: merged('read'), write: merged('write') };
  }

  may(access: Access, range: KeyRange): boolean {
    if (this.isAdmin) return true;
    const merged = this.#merged[access];
    return range.type === 'single'
      ? holds(merged, range.key)
      : covers(merged, intervalOfRange(range));
  }

  /** Whether these permissions allow every access of this kind that `other` allows. */
  includes(access: Access, other: UserPermissions): boolean {
    if (this.isAdmin || other.isAdmin) return this.isAdmin;
    return other.#merged[access].every((interval) => covers(this.#merged[access], interval));
  }

  explain(access: Access, range: KeyRange): Explanation {
    if (this.isAdmin) return { allowed: true, roles: [ROOT] };
    const asked = intervalOfRange(range);
    const merged = this.#merged[access];
    if (!covers(merged, asked)) {
      const gaps = gapsIn(merged, asked);
      return { allowed: false, missing: gaps.length > 0 ? gaps.map(rangeOfInterval) : [range] };
    }
    const roles = this.#roles.filter((role) =>
      intervalsOf(role, access).some((interval) => overlaps(interval, asked)),
    );
    return { allowed: true, roles: roles.map(({ name }) => name) };
  }
}

function intervalsOf({ permissions }: AuthRole, access: Access): readonly Interval[] {
  return permissions
    .filter((permission) => grants(permission, access))
    .map(intervalOfPermission)
    .filter((interval) => interval !== undefined);
}

function grants({ type }: Permission, access: Access): boolean {
  return type === PermissionType.readWrite || type === PermissionType[access];
}
