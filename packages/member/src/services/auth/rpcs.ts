/**
 * Declares the methods of `etcdserverpb.Auth`. They require no more than a valid token here. Whether the caller is an administrator is
 * checked later, against the newest state, because users and roles may change while a request waits. The scheduler treats every method
 * as a write, including those that only read.
 */
import { ROOT } from '@kv/auth';
import {
  AuthRoleGetRequest,
  AuthRoleListRequest,
  authService,
  AuthStatusRequest,
  AuthUserGetRequest,
  AuthUserListRequest,
} from '@kv/proto';
import { AuthField } from '../../requests/auth-codec.js';
import { usersAndRoles } from '../../requests/features.js';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService, type Rpcs } from '../../pipeline/declare-service.js';
import type { FeatureParts } from '../../tasks/features/assemble.js';
import type { AuthParts } from '../../pipeline/access/assemble.js';
import { authSubjects } from './audit-subjects.js';
import { AuthService } from './auth-service.js';
import { LoginAttempts } from './login-attempts.js';
import type { LocalLogins } from './login.js';
import { readUserAdd, readUserChangePassword } from './password-requests.js';

interface Dependencies extends MemberContext {
  readonly auth: AuthParts;
  readonly features: FeatureParts;
}

function create(parts: Dependencies): AuthService {
  const { ports, replica } = parts;
  return new AuthService({
    auth: parts.state.auth,
    store: parts.storage.store,
    proposer: replica.proposer,
    readIndex: replica.readIndex,
    headers: parts.headers,
    tokens: parts.auth.tokens,
    passwords: ports.passwords,
    attempts: new LoginAttempts(ports.clock, ports.budget),
    budget: ports.budget,
    local: localLogins(parts),
    lacking: () => parts.features.monitor.lacking(usersAndRoles),
  });
}

function localLogins({ replica, state, storage, auth }: Dependencies): LocalLogins {
  return {
    isOn: () => replica.isWithdrawn,
    admit: (user) => {
      if (state.auth.findUser(user)?.roles.includes(ROOT) !== true) return undefined;
      const login = {
        user,
        authRevision: state.auth.revision,
        tokenPrefix: auth.tokens.newPrefix(),
        index: auth.simpleTokens.unusedIndex(),
      };
      auth.simpleTokens.loggedIn(login);
      return { login, revision: storage.store.revision };
    },
  };
}

export const AUTH_RPCS: Rpcs<typeof authService, AuthService> = {
  authenticate: {
    handler: (auth) => auth.authenticate,
    access: 'nothing',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.authenticate) },
    routes: ['/v3/auth/authenticate'],
    survivesWithdrawal: true,
  },
  authEnable: {
    handler: (auth) => auth.change(AuthField.authEnable),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: 'none' },
    routes: ['/v3/auth/enable'],
  },
  authDisable: {
    handler: (auth) => auth.change(AuthField.authDisable),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: 'none' },
    routes: ['/v3/auth/disable'],
  },
  userAdd: {
    handler: (auth) => auth.changeWithPassword(AuthField.userAdd, readUserAdd),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.userAdd) },
    routes: ['/v3/auth/user/add'],
  },
  userDelete: {
    handler: (auth) => auth.change(AuthField.userDelete),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.userDelete) },
    routes: ['/v3/auth/user/delete'],
  },
  userChangePassword: {
    handler: (auth) =>
      auth.changeWithPassword(AuthField.userChangePassword, readUserChangePassword),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.userChangePassword) },
    routes: ['/v3/auth/user/changepw'],
  },
  userGrantRole: {
    handler: (auth) => auth.change(AuthField.userGrantRole),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.userGrantRole) },
    routes: ['/v3/auth/user/grant'],
  },
  userRevokeRole: {
    handler: (auth) => auth.change(AuthField.userRevokeRole),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.userRevokeRole) },
    routes: ['/v3/auth/user/revoke'],
  },
  roleAdd: {
    handler: (auth) => auth.change(AuthField.roleAdd),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.roleAdd) },
    routes: ['/v3/auth/role/add'],
  },
  roleDelete: {
    handler: (auth) => auth.change(AuthField.roleDelete),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.roleDelete) },
    routes: ['/v3/auth/role/delete'],
  },
  roleGrantPermission: {
    handler: (auth) => auth.change(AuthField.roleGrantPermission),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.roleGrantPermission) },
    routes: ['/v3/auth/role/grant'],
  },
  roleRevokePermission: {
    handler: (auth) => auth.change(AuthField.roleRevokePermission),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'all', subjects: authSubjects(AuthField.roleRevokePermission) },
    routes: ['/v3/auth/role/revoke'],
  },
  authStatus: {
    handler: (auth) => auth.query(AuthStatusRequest, auth.status),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'refusals', subjects: 'none' },
    routes: ['/v3/auth/status'],
  },
  userGet: {
    handler: (auth) => auth.query(AuthUserGetRequest, auth.user),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'refusals', subjects: 'none' },
    routes: ['/v3/auth/user/get'],
  },
  userList: {
    handler: (auth) => auth.query(AuthUserListRequest, auth.users),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'refusals', subjects: 'none' },
    routes: ['/v3/auth/user/list'],
  },
  roleGet: {
    handler: (auth) => auth.query(AuthRoleGetRequest, auth.role),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'refusals', subjects: 'none' },
    routes: ['/v3/auth/role/get'],
  },
  roleList: {
    handler: (auth) => auth.query(AuthRoleListRequest, auth.roles),
    access: 'valid',
    admission: 'voters',
    work: 'write',
    audit: { record: 'refusals', subjects: 'none' },
    routes: ['/v3/auth/role/list'],
  },
};

export const AUTH_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: authService,
  create,
  rpcs: AUTH_RPCS,
});
