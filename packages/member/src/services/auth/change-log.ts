/**
 * Logs changes of users and roles with etcd's messages. The lines contain the names of users and roles, but never
 * passwords, hashes or tokens.
 */
import type { AuthOperation } from '@kv/auth';
import type { LogFields, Logger } from '@kv/base';

const MESSAGES: Readonly<Record<AuthOperation['type'], string>> = {
  enable: 'enabled authentication',
  disable: 'disabled authentication',
  userAdd: 'added a user',
  userDelete: 'deleted a user',
  userChangePassword: 'changed a password of a user',
  userGrantRole: 'granted a role to a user',
  userRevokeRole: 'revoked a role from a user',
  roleAdd: 'created a role',
  roleDelete: 'deleted a role',
  roleGrantPermission: 'granted/updated a permission to a user',
  roleRevokePermission: 'revoked a permission on range',
};

export function logAuthChange(logger: Logger, operation: AuthOperation): void {
  logger.log('info', MESSAGES[operation.type], fieldsOf(operation));
}

function fieldsOf(operation: AuthOperation): LogFields {
  switch (operation.type) {
    case 'enable':
    case 'disable':
      return {};
    case 'userAdd':
    case 'userDelete':
    case 'userChangePassword':
      return { 'user-name': operation.name };
    case 'userGrantRole':
    case 'userRevokeRole':
      return { 'user-name': operation.name, 'role-name': operation.role };
    case 'roleAdd':
    case 'roleDelete':
    case 'roleGrantPermission':
    case 'roleRevokePermission':
      return { 'role-name': operation.name };
  }
}
