/** Reaches the machine of a member that a restore or a recovery has left behind. */
import { join } from 'node:path';
import { urlsOf } from '../model/addresses.js';
import { withSshUser, type Description, type ListedMember } from '../model/description.js';
import type { Host } from './host.js';
import { manifestIn, type HostOf } from './open-hosts.js';

/** The member's folder names that machine only until the member gets another. Throws if the operator has deleted that folder. */
export function formerHostOf(
  dir: string,
  open: HostOf,
  description: Description,
  member: ListedMember,
): Host {
  const { name, host, sshHost } = member;
  const isInFolder = manifestIn(join(dir, name)).clientUrl === urlsOf(member).clientUrl;
  return open(name, isInFolder ? undefined : withSshUser(description, sshHost ?? host));
}
