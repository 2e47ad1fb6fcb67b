/** Manages users, roles and their permissions, and enables or disables authentication. */
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGetRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGetRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  Permission_Type,
  authService,
} from '@kv/proto/auth';
import { checkChoice, checkString } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import {
  counterFromWire,
  rangeOf,
  refuseAccidentalRange,
  selectorOf,
  type KeySelector,
} from '../data/data.js';

/** What a permission allows. */
export type Access = 'read' | 'write' | 'readwrite';

/** Access to a key or a range of keys. */
export interface Permission {
  readonly keys: KeySelector;
  readonly access: Access;
}

/** The result of `AuthClient.status`. */
export interface AuthState {
  readonly isEnabled: boolean;
  /** The revision of the auth store, which increases with each change to users or roles. */
  readonly revision: number;
}

const ACCESS_TO_WIRE = {
  read: Permission_Type.READ,
  write: Permission_Type.WRITE,
  readwrite: Permission_Type.READWRITE,
} as const;

/**
 * Manages authentication; available as `client.auth`. Once authentication is enabled, these methods need the role
 * `root`, except for `status` and for reading one's own user and roles.
 */
export class AuthClient {
  readonly users: UserClient;
  readonly roles: RoleClient;
  readonly #raw: RawClient;

  constructor(raw: RawClient) {
    this.#raw = raw;
    this.users = new UserClient(raw);
    this.roles = new RoleClient(raw);
  }

  /** Returns whether authentication is enabled. */
  async status(settings: CallSettings = {}): Promise<AuthState> {
    const answer = await this.#raw.call(authService.authStatus, {}, checked(settings, 'read'));
    const revision = counterFromWire('auth revision', answer.authRevision);
    return { isEnabled: answer.enabled, revision };
  }

  /**
   * Enables authentication, after which every client must log in. The user `root` must exist and have the role `root`.
   */
  async enable(settings: CallSettings = {}): Promise<void> {
    await this.#raw.call(authService.authEnable, {}, checked(settings, 'write'));
  }

  /** Disables authentication. Users and roles are kept. */
  async disable(settings: CallSettings = {}): Promise<void> {
    await this.#raw.call(authService.authDisable, {}, checked(settings, 'write'));
  }
}

/** Manages users; available as `client.auth.users`. */
export class UserClient {
  readonly #raw: RawClient;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /**
   * Creates a user. Without a password, the user can only log in with a client certificate whose common name is `name`.
   */
  async add(name: string, password?: string, settings: CallSettings = {}): Promise<void> {
    const options = { noPassword: password === undefined };
    const request = AuthUserAddRequest.create({
      name: checkString('name', name),
      password: password === undefined ? '' : checkString('password', password),
      options,
    });
    await this.#raw.call(authService.userAdd, request, checked(settings, 'write'));
  }

  /** Returns the names of the user's roles, in ascending order. */
  async get(name: string, settings: CallSettings = {}): Promise<readonly string[]> {
    const request = AuthUserGetRequest.create({ name: checkString('name', name) });
    return (await this.#raw.call(authService.userGet, request, checked(settings, 'read'))).roles;
  }

  /** Returns the names of all users, in ascending order. */
  async list(settings: CallSettings = {}): Promise<readonly string[]> {
    return (await this.#raw.call(authService.userList, {}, checked(settings, 'read'))).users;
  }

  /** Deletes a user. */
  async delete(name: string, settings: CallSettings = {}): Promise<void> {
    const request = AuthUserDeleteRequest.create({ name: checkString('name', name) });
    await this.#raw.call(authService.userDelete, request, checked(settings, 'write'));
  }

  /** Sets a user's password. */
  async changePassword(name: string, password: string, settings: CallSettings = {}): Promise<void> {
    const request = AuthUserChangePasswordRequest.create({
      name: checkString('name', name),
      password: checkString('password', password),
    });
    await this.#raw.call(authService.userChangePassword, request, checked(settings, 'write'));
  }

  /** Gives a role to a user. */
  async grantRole(user: string, role: string, settings: CallSettings = {}): Promise<void> {
    const request = AuthUserGrantRoleRequest.create({
      user: checkString('user', user),
      role: checkString('role', role),
    });
    await this.#raw.call(authService.userGrantRole, request, checked(settings, 'write'));
  }

  /** Takes a role away from a user. */
  async revokeRole(name: string, role: string, settings: CallSettings = {}): Promise<void> {
    const request = AuthUserRevokeRoleRequest.create({
      name: checkString('name', name),
      role: checkString('role', role),
    });
    await this.#raw.call(authService.userRevokeRole, request, checked(settings, 'write'));
  }
}

/** Manages roles and their permissions; available as `client.auth.roles`. */
export class RoleClient {
  readonly #raw: RawClient;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /** Creates a role without permissions. */
  async add(name: string, settings: CallSettings = {}): Promise<void> {
    await this.#raw.call(
      authService.roleAdd,
      AuthRoleAddRequest.create({ name: checkString('name', name) }),
      checked(settings, 'write'),
    );
  }

  /** Returns the role's permissions, in ascending order of their keys. */
  async get(role: string, settings: CallSettings = {}): Promise<readonly Permission[]> {
    const request = AuthRoleGetRequest.create({ role: checkString('role', role) });
    const { perm } = await this.#raw.call(authService.roleGet, request, checked(settings, 'read'));
    return perm.map(({ key, rangeEnd, permType }) => ({
      keys: selectorOf(key, rangeEnd),
      access: accessFromWire(permType),
    }));
  }

  /** Returns the names of all roles, in ascending order. */
  async list(settings: CallSettings = {}): Promise<readonly string[]> {
    return (await this.#raw.call(authService.roleList, {}, checked(settings, 'read'))).roles;
  }

  /** Deletes a role, and takes it away from all users. */
  async delete(role: string, settings: CallSettings = {}): Promise<void> {
    await this.#raw.call(
      authService.roleDelete,
      AuthRoleDeleteRequest.create({ role: checkString('role', role) }),
      checked(settings, 'write'),
    );
  }

  /** Grants a permission to a role. It replaces an existing permission for exactly the same keys. */
  async grantPermission(
    name: string,
    { keys, access }: Permission,
    settings: CallSettings = {},
  ): Promise<void> {
    refuseAccidentalRange(keys);
    const permType = ACCESS_TO_WIRE[checkChoice('access', access, ['read', 'write', 'readwrite'])];
    const perm = { ...rangeOf(keys), permType };
    const request = AuthRoleGrantPermissionRequest.create({
      name: checkString('name', name),
      perm,
    });
    await this.#raw.call(authService.roleGrantPermission, request, checked(settings, 'write'));
  }

  /** Revokes the permission that was granted for exactly these keys. */
  async revokePermission(
    role: string,
    keys: KeySelector,
    settings: CallSettings = {},
  ): Promise<void> {
    const request = AuthRoleRevokePermissionRequest.create({
      role: checkString('role', role),
      ...rangeOf(keys),
    });
    await this.#raw.call(authService.roleRevokePermission, request, checked(settings, 'write'));
  }
}

/** A permission type that this client does not know is reported as `read`. */
function accessFromWire(type: number): Access {
  if (type === Permission_Type.WRITE) return 'write';
  return type === Permission_Type.READWRITE ? 'readwrite' : 'read';
}
