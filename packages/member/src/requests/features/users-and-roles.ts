/**
 * The feature `users-and-roles`. etcd has the same log entries and buckets, so the feature never prevents a return to etcd, and cannot
 * be disabled. Its entries are applied like etcd's other requests, in `state/auth.ts`. It is not part of the stored set of features
 * either: a member of etcd can add the first user, and would not update the set.
 */
import { releaseOf, usersFormat } from '@kv/mvcc/internal';
import { AuthField, decodeAuthRequest } from '../auth-codec.js';
import type { Feature } from '../feature.js';
import type { Decoders } from './define.js';

export const usersAndRoles: Feature & Decoders = {
  name: 'users-and-roles',
  release: releaseOf(usersFormat),
  storeFormat: usersFormat,
  isInEtcd: true,
  isImpliedBy: ({ format }) => format >= usersFormat,
  decoders: new Map(
    Object.values(AuthField).map((field) => [
      field,
      (request: Buffer) => decodeAuthRequest(field, request),
    ]),
  ),
};
