/**
 * The callers of the access test, with their users and permissions. Most requests of that test refer to the key `k5`.
 */
import { services } from '@kv/proto';
import type { Permission } from '@kv/proto';
import { bytes } from '../script.js';
import { step, type Step } from './step.js';

const { auth, kv, lease } = services;

export interface Caller {
  /** The name of the caller's column in the golden file. */
  readonly name: string;
  /** The user as whom the caller logs in to get a token. */
  readonly user?: string;
  /** A bad token that the caller sends instead of logging in. */
  readonly token?: 'invalid' | 'expired';
  /** The user whose client certificate the caller presents. */
  readonly certificate?: string;
}

export const CALLERS: readonly Caller[] = [
  { name: 'no token' },
  { name: 'invalid token', token: 'invalid' },
  { name: 'expired token', token: 'expired' },
  { name: 'another user', user: 'other' },
  { name: 'exact key', user: 'exact' },
  { name: 'exact key, read', user: 'reader' },
  { name: 'exact key, write', user: 'writer' },
  { name: 'key in range', user: 'range' },
  { name: 'range edge', user: 'edge' },
  { name: 'prefix', user: 'prefix' },
  { name: 'root', user: 'root' },
  { name: 'certificate', certificate: 'range' },
  { name: 'certificate, invalid token', certificate: 'range', token: 'invalid' },
];

const READ = 0;
const WRITE = 1;
const READWRITE = 2;

/** The permission of each test user, which it gets through a role with the same name as the user. */
const PERMISSIONS: Readonly<Record<string, readonly [type: number, key: string, end: string]>> = {
  other: [READWRITE, 'other', ''],
  exact: [READWRITE, 'k5', ''],
  reader: [READ, 'k5', ''],
  writer: [WRITE, 'k5', ''],
  range: [READWRITE, 'k1', 'k9'],
  edge: [READWRITE, 'k1', 'k5'],
  prefix: [READWRITE, 'k', 'l'],
  // The user and role that the requests for managing users and roles modify.
  spare: [READWRITE, 'spare', ''],
};

export const permissionOf = (name: string): Permission => {
  const [permType, key, end] = PERMISSIONS[name] ?? [READ, name, ''];
  return { permType, key: bytes(key), rangeEnd: bytes(end) };
};

export const passwordOf = (user: string): string => `password of ${user}`;

export const addUser = (name: string, role: string): readonly Step[] => [
  step(auth.userAdd, { name, password: passwordOf(name), options: { noPassword: false } }),
  step(auth.userGrantRole, { user: name, role }),
];

export const addRole = (name: string): readonly Step[] => [
  step(auth.roleAdd, { name }),
  step(auth.roleGrantPermission, { name, perm: permissionOf(name) }),
];

/**
 * Creates the test's leases and keys. Lease 5 has the key `k5`. Lease 8 has the key `k5/8`, which also holds the lock
 * and leads the election named `k5`. Lease 7 has no keys.
 */
export const addKeys: readonly Step[] = [
  ...[5n, 7n, 8n].map((ID) => step(lease.leaseGrant, { ID, TTL: 3600n })),
  step(kv.put, { key: bytes('k5'), lease: 5n }),
  step(kv.put, { key: bytes('k5/8'), lease: 8n }),
];

/**
 * The requests that set up a fresh cluster before authentication is enabled. The groups of requests are independent, so
 * they can run concurrently.
 */
export const foundation: readonly (readonly Step[])[] = [
  addKeys,
  ...Object.keys(PERMISSIONS).map((name) => [...addRole(name), ...addUser(name, name)]),
  addUser('root', 'root'),
];
