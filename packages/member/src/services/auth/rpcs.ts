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
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService, type Rpcs } from '../../pipeline/declare-service.js';
import type { FeatureParts } from '../../tasks/features/assemble.js';
import type { AuthParts } from '../../pipeline/access/assemble.js';
import { rpcErrorOf } from '../../pipeline/status.js';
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
    attempts: new LoginAttempts(ports.clock, ports.logger, ports.budget),
    budget: ports.budget,
    local: localLogins(parts),
  });
}

function localLogins({ replica, state, storage, auth }: Dependencies): LocalLogins {
  const { unconfirmed } = auth.access;
  return {
    isOn: () => unconfirmed.isOn,
    // A member that is aside may learn the password when it returns, and a client gives up for good after `authFailed`.
    refusal: (reason) => rpcErrorOf(replica.isWithdrawn ? reason : 'steppedAside'),
    admit: (user) =>
      state.auth.findUser(user)?.roles.includes(ROOT) === true
        ? { token: unconfirmed.issue(user), revision: storage.store.revision }
        : undefined,
  };
}

type AuthRpc = Rpcs<typeof authService, AuthService>['userAdd'];

const RULES = { access: 'valid', admission: 'voters', work: 'write' } as const;

/** Declares a method that changes users or roles. `read` decodes a request that contains a password. */
function change(route: `/v3/${string}`, field: AuthField, read?: typeof readUserAdd): AuthRpc {
  const hasSubjects = field !== AuthField.authEnable && field !== AuthField.authDisable;
  return {
    ...RULES,
    handler: (auth) => (read ? auth.changeWithPassword(field, read) : auth.change(field)),
    audit: { record: 'all', subjects: hasSubjects ? authSubjects(field) : 'none' },
    routes: [route],
  };
}

function query(route: `/v3/${string}`, handler: AuthRpc['handler']): AuthRpc {
  return { ...RULES, handler, audit: { record: 'refusals', subjects: 'none' }, routes: [route] };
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
  authEnable: change('/v3/auth/enable', AuthField.authEnable),
  authDisable: change('/v3/auth/disable', AuthField.authDisable),
  userAdd: change('/v3/auth/user/add', AuthField.userAdd, readUserAdd),
  userDelete: change('/v3/auth/user/delete', AuthField.userDelete),
  userChangePassword: change(
    '/v3/auth/user/changepw',
    AuthField.userChangePassword,
    readUserChangePassword,
  ),
  userGrantRole: change('/v3/auth/user/grant', AuthField.userGrantRole),
  userRevokeRole: change('/v3/auth/user/revoke', AuthField.userRevokeRole),
  roleAdd: change('/v3/auth/role/add', AuthField.roleAdd),
  roleDelete: change('/v3/auth/role/delete', AuthField.roleDelete),
  roleGrantPermission: change('/v3/auth/role/grant', AuthField.roleGrantPermission),
  roleRevokePermission: change('/v3/auth/role/revoke', AuthField.roleRevokePermission),
  authStatus: query('/v3/auth/status', (auth) => auth.query(AuthStatusRequest, auth.status)),
  userGet: query('/v3/auth/user/get', (auth) => auth.query(AuthUserGetRequest, auth.user)),
  userList: query('/v3/auth/user/list', (auth) => auth.query(AuthUserListRequest, auth.users)),
  roleGet: query('/v3/auth/role/get', (auth) => auth.query(AuthRoleGetRequest, auth.role)),
  roleList: query('/v3/auth/role/list', (auth) => auth.query(AuthRoleListRequest, auth.roles)),
};

export const AUTH_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: authService,
  create,
  rpcs: AUTH_RPCS,
});
