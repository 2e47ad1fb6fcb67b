/** The service of users, roles and tokens: its messages and its methods. */
import {
  AuthDisableRequest,
  AuthDisableResponse,
  AuthEnableRequest,
  AuthEnableResponse,
  AuthRoleAddRequest,
  AuthRoleAddResponse,
  AuthRoleDeleteRequest,
  AuthRoleDeleteResponse,
  AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleGrantPermissionResponse,
  AuthRoleListRequest,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthRoleRevokePermissionResponse,
  AuthStatusRequest,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
  AuthUserDeleteRequest,
  AuthUserDeleteResponse,
  AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserGrantRoleResponse,
  AuthUserListRequest,
  AuthUserListResponse,
  AuthUserRevokeRoleRequest,
  AuthUserRevokeRoleResponse,
  type AuthenticateRequest,
  type AuthenticateResponse,
} from './gen/etcdserverpb/auth.js';
import { authenticateMethod } from './authenticate.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

export {
  AuthDisableRequest,
  AuthDisableResponse,
  AuthEnableRequest,
  AuthEnableResponse,
  AuthRoleAddRequest,
  AuthRoleAddResponse,
  AuthRoleDeleteRequest,
  AuthRoleDeleteResponse,
  AuthRoleGetRequest,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionRequest,
  AuthRoleGrantPermissionResponse,
  AuthRoleListRequest,
  AuthRoleListResponse,
  AuthRoleRevokePermissionRequest,
  AuthRoleRevokePermissionResponse,
  AuthStatusRequest,
  AuthStatusResponse,
  AuthUserAddRequest,
  AuthUserAddResponse,
  AuthUserChangePasswordRequest,
  AuthUserChangePasswordResponse,
  AuthUserDeleteRequest,
  AuthUserDeleteResponse,
  AuthUserGetRequest,
  AuthUserGetResponse,
  AuthUserGrantRoleRequest,
  AuthUserGrantRoleResponse,
  AuthUserListRequest,
  AuthUserListResponse,
  AuthUserRevokeRoleRequest,
  AuthUserRevokeRoleResponse,
  AuthenticateRequest,
  AuthenticateResponse,
} from './gen/etcdserverpb/auth.js';
export { ResponseHeader } from './gen/etcdserverpb/header.js';
export { Permission, Permission_Type, UserAddOptions } from './gen/authpb/auth.js';

const SERVICE_NAME = 'etcdserverpb.Auth';

/** The methods of `etcdserverpb.Auth`. */
export const authService: {
  /** Turns authentication on. */
  readonly authEnable: UnaryMethod<AuthEnableRequest, AuthEnableResponse>;
  /** Turns it off. */
  readonly authDisable: UnaryMethod<AuthDisableRequest, AuthDisableResponse>;
  /** Whether it is on. */
  readonly authStatus: UnaryMethod<AuthStatusRequest, AuthStatusResponse>;
  /** Name and password in, token out. */
  readonly authenticate: UnaryMethod<AuthenticateRequest, AuthenticateResponse>;
  /** Adds a user. */
  readonly userAdd: UnaryMethod<AuthUserAddRequest, AuthUserAddResponse>;
  /** Shows a user. */
  readonly userGet: UnaryMethod<AuthUserGetRequest, AuthUserGetResponse>;
  /** Lists users. */
  readonly userList: UnaryMethod<AuthUserListRequest, AuthUserListResponse>;
  /** Deletes a user. */
  readonly userDelete: UnaryMethod<AuthUserDeleteRequest, AuthUserDeleteResponse>;
  /** Sets a password. */
  readonly userChangePassword: UnaryMethod<
    AuthUserChangePasswordRequest,
    AuthUserChangePasswordResponse
  >;
  /** Gives a user a role. */
  readonly userGrantRole: UnaryMethod<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse>;
  /** Takes a role from a user. */
  readonly userRevokeRole: UnaryMethod<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse>;
  /** Adds a role. */
  readonly roleAdd: UnaryMethod<AuthRoleAddRequest, AuthRoleAddResponse>;
  /** Shows a role. */
  readonly roleGet: UnaryMethod<AuthRoleGetRequest, AuthRoleGetResponse>;
  /** Lists roles. */
  readonly roleList: UnaryMethod<AuthRoleListRequest, AuthRoleListResponse>;
  /** Deletes a role, also from all users. */
  readonly roleDelete: UnaryMethod<AuthRoleDeleteRequest, AuthRoleDeleteResponse>;
  /** Gives a role a right. */
  readonly roleGrantPermission: UnaryMethod<
    AuthRoleGrantPermissionRequest,
    AuthRoleGrantPermissionResponse
  >;
  /** Takes a right from a role. */
  readonly roleRevokePermission: UnaryMethod<
    AuthRoleRevokePermissionRequest,
    AuthRoleRevokePermissionResponse
  >;
} = {
  authEnable: method('unary', SERVICE_NAME, 'AuthEnable', AuthEnableRequest, AuthEnableResponse),
  authDisable: method(
    'unary',
    SERVICE_NAME,
    'AuthDisable',
    AuthDisableRequest,
    AuthDisableResponse,
  ),
  authStatus: method('unary', SERVICE_NAME, 'AuthStatus', AuthStatusRequest, AuthStatusResponse),
  authenticate: authenticateMethod,
  userAdd: method('unary', SERVICE_NAME, 'UserAdd', AuthUserAddRequest, AuthUserAddResponse),
  userGet: method('unary', SERVICE_NAME, 'UserGet', AuthUserGetRequest, AuthUserGetResponse),
  userList: method('unary', SERVICE_NAME, 'UserList', AuthUserListRequest, AuthUserListResponse),
  userDelete: method(
    'unary',
    SERVICE_NAME,
    'UserDelete',
    AuthUserDeleteRequest,
    AuthUserDeleteResponse,
  ),
  userChangePassword: method(
    'unary',
    SERVICE_NAME,
    'UserChangePassword',
    AuthUserChangePasswordRequest,
    AuthUserChangePasswordResponse,
  ),
  userGrantRole: method(
    'unary',
    SERVICE_NAME,
    'UserGrantRole',
    AuthUserGrantRoleRequest,
    AuthUserGrantRoleResponse,
  ),
  userRevokeRole: method(
    'unary',
    SERVICE_NAME,
    'UserRevokeRole',
    AuthUserRevokeRoleRequest,
    AuthUserRevokeRoleResponse,
  ),
  roleAdd: method('unary', SERVICE_NAME, 'RoleAdd', AuthRoleAddRequest, AuthRoleAddResponse),
  roleGet: method('unary', SERVICE_NAME, 'RoleGet', AuthRoleGetRequest, AuthRoleGetResponse),
  roleList: method('unary', SERVICE_NAME, 'RoleList', AuthRoleListRequest, AuthRoleListResponse),
  roleDelete: method(
    'unary',
    SERVICE_NAME,
    'RoleDelete',
    AuthRoleDeleteRequest,
    AuthRoleDeleteResponse,
  ),
  roleGrantPermission: method(
    'unary',
    SERVICE_NAME,
    'RoleGrantPermission',
    AuthRoleGrantPermissionRequest,
    AuthRoleGrantPermissionResponse,
  ),
  roleRevokePermission: method(
    'unary',
    SERVICE_NAME,
    'RoleRevokePermission',
    AuthRoleRevokePermissionRequest,
    AuthRoleRevokePermissionResponse,
  ),
};
