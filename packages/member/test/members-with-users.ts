/**
 * Opens an in-memory member that has authentication enabled and a token for each user. The setup appends entries to the
 * WAL, as if another member had proposed them, so it does not depend on the Auth service.
 */
import type { Revision } from '@kv/mvcc';
import type { MemberId } from '../src/ports/ids.js';
import { AuthField, encodeAuthenticate } from '../src/requests/auth-codec.js';
import { spliceEntry, type RequestField } from '../src/requests/entry-codec.js';
import { RequestIds } from '../src/requests/request-id.js';
import { appendForeignEntry } from '../src/testing/foreign-entry.js';
import { MemoryMember, type MemoryMemberOptions } from '../src/testing/memory-member.js';
import { addUsers } from './auth-entries.js';

export interface MemberWithUsers {
  readonly member: MemoryMember;
  /** Returns the gRPC metadata, with a token, for a request by this user. */
  readonly as: (user: string) => Readonly<Record<string, string>>;
}

/** Opens the member. `roles` and `users` have the same form as in {@link addUsers}. */
export async function openWithUsers(
  roles: Readonly<Record<string, readonly string[]>>,
  users: Readonly<Record<string, readonly string[]>>,
  options: MemoryMemberOptions = {},
): Promise<MemberWithUsers> {
  const ids = new RequestIds(99n as MemberId, 0);
  const entries: Buffer[] = [];
  const add = (field: RequestField, request: Uint8Array): void => {
    entries.push(spliceEntry(ids, ids.next(), field, request));
  };
  const request = (field: RequestField, bytes: Uint8Array) => {
    add(field, bytes);
    return { type: 'auth', revision: 1 as Revision } as const;
  };
  addUsers({ request }, roles, users);
  const names = ['root', ...Object.keys(users)];
  for (const name of names) add(AuthField.authenticate, encodeAuthenticate(name, `of-${name}`));

  const member = await MemoryMember.open(options);
  await member.stop();
  const indexes: number[] = [];
  for (const entry of entries) {
    indexes.push(await appendForeignEntry(member.disk, '/data/member/wal', entry));
  }
  await member.start();
  const logins = indexes.slice(-names.length);
  const tokens = new Map(names.map((name, at) => [name, `of-${name}.${String(logins[at])}`]));
  return { member, as: (user) => ({ token: tokens.get(user) ?? user }) };
}
