/** The rows of the service Auth, and of other requests while authentication is enabled. Each row leaves the users and roles as they were. */
import { authService as auth, kvService, Permission_Type, watchService } from '@kv/proto';
import type { MethodDescriptor } from '@kv/proto';
import { call } from '../api.js';
import { below } from '../data.js';
import { row, type Calls, type MethodRow } from '../method-rows.js';
import { KEYS, logIn, PASSWORD, permissionFor, usersOf, USUAL_HASH } from '../scenes.js';
import { listOf, repeat, type Facts, type Stage } from '../stage.js';
import { creating, openWatchers, watchersOf } from './watch.js';

const SCENE = 'users';
/** A change costs etcd time for every user, so the number of changes does not grow with the size. */
const CHANGES = 50;
/** bcrypt takes about 60 ms for each. */
const LOGINS = 2;
const PERMISSION_TYPES = [Permission_Type.READ, Permission_Type.WRITE, Permission_Type.READWRITE];

const own = ({ prefix }: Facts, n: number): string => `${prefix}${n}/`;
const existing = (facts: Facts, n: number): string => `user${n % usersOf(facts)}`;

type Step = (stage: Stage) => Promise<void>;
const forAll =
  <Request>(
    method: MethodDescriptor<Request>,
    request: (facts: Facts, n: number) => Partial<NoInfer<Request>>,
  ): Step =>
  (stage) =>
    repeat(CHANGES, (n) => call(stage.direct, method, request(stage, n)));
const inOrder =
  (...steps: Step[]): Step =>
  async (stage) => {
    for (const step of steps) await step(stage);
  };

const named = (facts: Facts, n: number): { name: string } => ({ name: own(facts, n) });
const role = (facts: Facts, n: number): { role: string } => ({ role: own(facts, n) });
const addUsers = forAll(auth.userAdd, (facts, n) => ({
  ...named(facts, n),
  options: { noPassword: true },
}));
const deleteUsers = forAll(auth.userDelete, named);
const addRoles = forAll(auth.roleAdd, named);
const deleteRoles = forAll(auth.roleDelete, role);
const grantedRole = (facts: Facts, n: number): { user: string; role: string } => ({
  user: 'user0',
  ...role(facts, n),
});
const grantedPermission = (
  facts: Facts,
  n: number,
): Parameters<typeof auth.roleGrantPermission.request.encode>[0] => ({
  name: 'user0',
  perm: permissionFor(own(facts, n), PERMISSION_TYPES[n % PERMISSION_TYPES.length]),
});
const revokedPermission = (
  facts: Facts,
  n: number,
): { role: string; key: Buffer; rangeEnd: Buffer } => ({
  role: 'user0',
  ...below(own(facts, n)),
});
const revokePermissions = forAll(auth.roleRevokePermission, revokedPermission);

const change = <Request, Response>(
  method: MethodDescriptor<Request, Response>,
  spec: Omit<Calls<NoInfer<Request>, NoInfer<Response>>, 'scene'>,
): MethodRow => row(method, { scene: SCENE, count: CHANGES, inFlight: 1, ...spec });

const asUser: Step = ({ direct, login }) => logIn(direct, login, 'user0');
const asRoot: Step = ({ direct, login }) => logIn(direct, login);
const sceneWatcher = ({ data }: Facts, n: number): ReturnType<typeof creating> =>
  creating({ key: data.key(KEYS, n) });
const STREAMS = 100;
/** These watchers belong to `user0`, and end with the row's connection. */
const besideWatchers = inOrder(
  asUser,
  (stage) => {
    const each = watchersOf(stage) / STREAMS;
    return repeat(STREAMS, (stream) =>
      openWatchers(
        stage.direct,
        listOf(each, (n) => sceneWatcher(stage, stream * each + n)),
      ),
    );
  },
  asRoot,
);

export const authRows: readonly MethodRow[] = [
  row(auth.authStatus, { scene: SCENE, isRight: ({ enabled }) => enabled }),
  row(auth.userGet, {
    scene: SCENE,
    request: (facts, n) => ({ name: existing(facts, n) }),
    isRight: ({ roles }) => roles.length === 1,
  }),
  row(auth.roleGet, {
    scene: SCENE,
    request: (facts, n) => ({ role: existing(facts, n) }),
    isRight: ({ perm }) => perm.length === 1,
  }),
  row(auth.userList, {
    scene: SCENE,
    count: 200,
    isRight: ({ users }, f) => users.length > usersOf(f),
  }),
  row(auth.roleList, {
    scene: SCENE,
    count: 200,
    isRight: ({ roles }, f) => roles.length > usersOf(f),
  }),
  change(auth.userAdd, {
    variant: 'with a password',
    // Both servers replace this hash with that of the password.
    request: (facts, n) => ({ ...named(facts, n), password: PASSWORD, hashedPassword: USUAL_HASH }),
    after: deleteUsers,
  }),
  change(auth.userAdd, {
    variant: 'without a password, beside many watchers',
    before: besideWatchers,
    request: (facts, n) => ({ ...named(facts, n), options: { noPassword: true } }),
    after: deleteUsers,
  }),
  change(auth.userDelete, { before: addUsers, request: named }),
  change(auth.userChangePassword, {
    variant: 'with a hash',
    request: () => ({ name: 'user1', hashedPassword: USUAL_HASH }),
  }),
  change(auth.userChangePassword, {
    variant: 'with a password',
    request: () => ({ name: 'user1', password: PASSWORD }),
  }),
  change(auth.authenticate, {
    count: LOGINS,
    before: ({ direct }) =>
      call(direct, auth.userChangePassword, { name: 'user1', hashedPassword: USUAL_HASH }),
    request: () => ({ name: 'user1', password: PASSWORD }),
    isRight: ({ token }) => token !== '',
  }),
  change(auth.roleAdd, { request: named, after: deleteRoles }),
  change(auth.roleAdd, {
    variant: 'beside many watchers',
    before: besideWatchers,
    request: named,
    after: deleteRoles,
  }),
  change(auth.roleDelete, { before: addRoles, request: role }),
  change(auth.userGrantRole, { before: addRoles, request: grantedRole, after: deleteRoles }),
  ...[[], [besideWatchers]].flatMap((steps) => {
    const variant = steps.length === 0 ? '' : 'beside many watchers of that user';
    return [
      change(auth.userRevokeRole, {
        variant,
        before: inOrder(addRoles, forAll(auth.userGrantRole, grantedRole), ...steps),
        request: (facts, n) => ({ name: 'user0', ...role(facts, n) }),
        after: deleteRoles,
      }),
      change(auth.roleGrantPermission, {
        variant,
        before: inOrder(...steps),
        request: grantedPermission,
        after: revokePermissions,
      }),
      change(auth.roleRevokePermission, {
        variant,
        before: inOrder(forAll(auth.roleGrantPermission, grantedPermission), ...steps),
        request: revokedPermission,
      }),
    ];
  }),
  change(auth.authDisable, {
    count: 20,
    afterEach: async (stage) => {
      stage.login.token = undefined;
      await call(stage.direct, auth.authEnable);
      await asRoot(stage);
    },
  }),
  change(auth.authEnable, {
    count: 20,
    beforeEach: async ({ direct, login }) => {
      await call(direct, auth.authDisable);
      login.token = undefined;
    },
    afterEach: asRoot,
  }),
  row(kvService.put, {
    variant: 'as a user',
    scene: SCENE,
    before: asUser,
    request: ({ data }, n) => ({ key: data.key(KEYS, n), value: data.value(n) }),
    after: asRoot,
  }),
  row(kvService.range, {
    variant: 'as a user',
    scene: SCENE,
    before: asUser,
    request: ({ data }, n) => ({ key: data.key(KEYS, n) }),
    after: asRoot,
  }),
  row(watchService.watch, {
    variant: 'creating watchers as a user',
    scene: SCENE,
    count: watchersOf,
    before: asUser,
    request: sceneWatcher,
    drive: async (_, api, requests) => {
      await openWatchers(api, requests);
    },
    after: asRoot,
  }),
];
