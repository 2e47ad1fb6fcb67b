/** The stores that rows run on. A scene grows from the usual size to the large one. */
import { authService, leaseService, Permission_Type, type Permission } from '@kv/proto';
import { call, type Api, type Login } from './api.js';
import { below, type Data } from './data.js';
import { putAll, repeat, revisionOf, type Facts, type SceneName } from './stage.js';

export const KEYS = '/keys/';
export const LONG_TTL = 3600n;
export const PASSWORD = 'secret';
/** A hash of `PASSWORD` with bcrypt's default cost. */
export const USUAL_HASH: string = Buffer.from(
  '$2b$10$9EcSXW220oiuWP9XoCiQ3.aAS/Nzn1pWomD1H8frmRUvJmGSCIeMa',
).toString('base64');
/** The keys of the scene `versions`, each of which has many. */
export const VERSIONED_KEYS = 500;

type Sized = Pick<Facts, 'size'>;
/** The scene's leases have the IDs from 1 to this number. */
export const leasesOf = ({ size }: Sized): number => size / 2.5;
export const usersOf = ({ size }: Sized): number => size / 250;

export const permissionFor = (
  prefix: string,
  permType: Permission_Type = Permission_Type.READWRITE,
): Permission => ({ permType, ...below(prefix) });

export async function logIn(api: Api, login: Login, name = 'root'): Promise<void> {
  login.token = undefined;
  login.token = (await call(api, authService.authenticate, { name, password: PASSWORD })).token;
}

/** Adds a user with a role of the same name. */
async function addUser(api: Api, name: string): Promise<void> {
  await call(api, authService.userAdd, { name, password: PASSWORD });
  await call(api, authService.roleAdd, { name });
  await call(api, authService.userGrantRole, { user: name, role: name });
}

interface Growth {
  readonly api: Api;
  readonly login: Login;
  readonly data: Data;
  /** The size that the scene has already. */
  readonly from: number;
  readonly size: number;
}

interface Scene {
  readonly flags?: readonly string[];
  readonly ourFlags?: readonly string[];
  /** May return the scene's old revision. */
  grow(growth: Growth): Promise<bigint | undefined>;
}

async function growKeys({ api, data, from, size }: Growth): Promise<bigint> {
  await putAll(api, size - from, (n) => ({
    key: data.key(KEYS, from + n),
    value: data.value(from + n),
  }));
  const oldRevision = await revisionOf(api);
  await putAll(api, size / 2, (n) => ({ key: data.key(KEYS, 2 * n), value: data.value(size + n) }));
  return oldRevision;
}

export const addVersions = (api: Api, data: Data, count: number): Promise<void> =>
  putAll(api, count, (n) => ({ key: data.key(KEYS, n % VERSIONED_KEYS), value: data.value(n) }));

export const SCENES: Readonly<Record<SceneName, Scene>> = {
  reads: { grow: growKeys },
  writes: { grow: growKeys },
  versions: {
    ourFlags: ['--revision-times=1s', '--idempotency-keys=5m'],
    grow: async ({ api, data, from, size }) => {
      await addVersions(api, data, size - from);
      return revisionOf(api);
    },
  },
  leases: {
    grow: async ({ api, from, size }) => {
      const first = leasesOf({ size: from });
      await repeat(leasesOf({ size }) - first, (n) =>
        call(api, leaseService.leaseGrant, { ID: BigInt(first + n + 1), TTL: LONG_TTL }),
      );
      return undefined;
    },
  },
  users: {
    // With the default cost, hashing passwords would hide all else. The row of `Authenticate` has that cost.
    flags: ['--bcrypt-cost=4'],
    grow: async ({ api, login, from, size }) => {
      if (from === 0) {
        await addUser(api, 'root');
        await call(api, authService.authEnable);
        await logIn(api, login);
      }
      for (let n = usersOf({ size: from }); n < usersOf({ size }); n += 1) {
        const name = `user${n}`;
        await addUser(api, name);
        await call(api, authService.roleGrantPermission, { name, perm: permissionFor(KEYS) });
      }
      return undefined;
    },
  },
  empty: { grow: () => Promise.resolve(undefined) },
};
