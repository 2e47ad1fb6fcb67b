/** Users, roles and permissions: who may read and write which keys. */
export { AuthError } from './errors.js';
export type { AuthErrorCode } from './errors.js';
export type { AuthBucket } from './auth-rows.js';
export { AuthState } from './auth-state.js';
export { PermissionType, ROOT } from './model.js';
export type { Access, AuthRole, Key, KeyRange, Permission } from './model.js';
export type { AuthOperation, AuthProblem } from './operation.js';
export { isValidPermission } from './operations.js';
export { UserPermissions } from './user-permissions.js';
