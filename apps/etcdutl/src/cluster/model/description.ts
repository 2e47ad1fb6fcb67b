/** `cluster.json`, from which the folders of the members and the users are derived. */
import { errorOf } from '@kv/base';
import { failure } from '../../utility.js';
import { checkName, type MemberAddress } from './addresses.js';
import type { Copy } from './copies.js';
import { requireMerged } from './merge.js';

export const DESCRIPTION_FILE = 'cluster.json';

export interface ListedMember extends MemberAddress {
  /** Changes when the member must no longer use its data: after a replacement or a restore. */
  readonly dataId: string;
  /** See `MemberManifest`. */
  readonly adoptsData?: true | undefined;
  /** A forced recovery has removed it from the cluster. It must not start again before it is replaced. */
  readonly isEvicted?: true | undefined;
  /** The variables in which an adopted or a small member differs from the others. */
  readonly ownSettings?: Readonly<Record<string, string>> | undefined;
  /** The variables that name the certificates from before the adoption. The member keeps those until step 2 of `replace-ca`. */
  readonly formerTls?: Readonly<Record<string, string>> | undefined;
  /** See `MemberManifest`. */
  readonly takesOver?: string | undefined;
  readonly sshHost?: string | undefined;
}

/** The values of the flags `--initial-restore-*`. */
export interface Restore {
  readonly from: string;
  readonly history?: string | undefined;
  readonly at?: string | undefined;
  readonly bumpRevision?: number | undefined;
  /** The revision with which the restored cluster begins, if a test restore has shown it. */
  readonly startRevision?: number | undefined;
  /** The file in the members' folders that `from` names, if the source is not a continuous backup. */
  readonly snapshot?: { readonly name: string; readonly bytes: number } | undefined;
  /** The copy from which `recover` has made that snapshot. */
  readonly recovered?: Copy | undefined;
  /** Whether the operator has named no source and no restore point, and so expects the newest data. */
  readonly meansNewest?: true | undefined;
  /** The highest revision that the backups had when the restore was prepared. */
  readonly backedUpRevision?: number | undefined;
}

/** A cluster that a restore or a recovery has replaced. Its disks may have writes that the present one lacks. */
export interface Predecessor {
  readonly etcdId: string;
  /** When it was replaced, by the workstation's clock. */
  readonly timeMs: number;
  readonly members: readonly ListedMember[];
  /** Its last revision that the next cluster is known to have begun with. */
  readonly forkRevision?: number | undefined;
  /** Its writes up to this revision were given up on purpose. */
  readonly givenUpRevision?: number | undefined;
}

/** What `adopt` has found. Such a cluster keeps its own settings instead of the recipe, and its CA number 1 has no key. */
export interface Adoption {
  /** Whether the members demand a certificate from clients. */
  readonly checksClients: boolean;
  /** The common names in the peer certificates from before the adoption. */
  readonly peerNames: readonly string[];
  /** The last step of `replace-ca` that `apply` has brought to all members. */
  readonly appliedStep?: number | undefined;
}

export interface SshLogin {
  readonly user?: string | undefined;
  readonly port?: number | undefined;
}

export interface Description {
  /** Format 2 has added the revocations, which a program that knows only format 1 would drop. `descriptionOf` converts format 1. */
  readonly format: 1 | 2;
  /** Identifies the folder. Unlike the token and etcd's cluster ID, it survives a restore. */
  readonly id: string;
  /** Grows with every change. */
  readonly version: number;
  /** See `MemberManifest`. */
  readonly ancestry?: readonly string[] | undefined;
  readonly supersedesBelow?: number | undefined;
  readonly token: string;
  /** etcd's cluster ID in hexadecimal, once a command has seen the cluster or has prepared its restore. */
  readonly etcdId?: string | undefined;
  readonly members: readonly ListedMember[];
  /**
   * The `--initial-cluster` of the member that was last added. It must match the running cluster, which may differ from `members`, as after
   * `--force-new-cluster`.
   */
  readonly joining?: { readonly name: string; readonly list: string } | undefined;
  readonly users: readonly string[];
  /** Those of `users` whose certificates have no common name. */
  readonly nameless?: readonly string[] | undefined;
  /** The users that `issue` has created in the cluster. If the cluster lacks one, the operator has deleted it. */
  readonly created?: readonly string[] | undefined;
  /** The cluster's revision when each of them was last created. It shows whether a restore has lost the user. */
  readonly createdAt?: Readonly<Record<string, number>> | undefined;
  /** The serial numbers of the revoked certificates. If this is absent, the members have no revocation list. */
  readonly revoked?: readonly string[] | undefined;
  /** The CAs up to this number may have issued certificates that the folder does not know. */
  readonly unknownUpToCa?: number | undefined;
  /** The highest revision that a command has seen, or with which a restore before the last one has begun. */
  readonly highestRevision?: number | undefined;
  readonly adoption?: Adoption | undefined;
  /** The number of the CA's folder below `ca`. During a replacement, this is the old CA, and the new one has the next number. */
  readonly ca: number;
  /** The last step of the CA's replacement that was written. */
  readonly caStep?: 1 | 2 | 3 | undefined;
  /** The edition of the recipe with which `init` has made the folder. If absent, it is 1. No command raises it. */
  readonly recipeEdition?: number | undefined;
  /** The variables that the operator has set for all members. */
  readonly settings: Readonly<Record<string, string>>;
  /** How ssh logs in to the machines, unless the operator's options say otherwise. */
  readonly ssh?: SshLogin | undefined;
  /** An adopted backup that `isPlain` stays unencrypted. */
  readonly backup?:
    | { readonly target: string; readonly recipient: string; readonly isPlain?: true }
    | undefined;
  readonly restore?: Restore | undefined;
  /** The records of the clusters that a restore or a recovery has replaced, as `formatSupersession` writes them. */
  readonly supersedes?: readonly string[] | undefined;
  /** Oldest first. */
  readonly predecessors?: readonly Predecessor[] | undefined;
  /** The peer URLs of the members that `recover` has moved with their data, by their IDs in hexadecimal. */
  readonly moved?: Readonly<Record<string, string>> | undefined;
  /** The old cluster, from when a restore is prepared until it is cancelled or is known to have happened. */
  readonly beforeRestore?: Founding | undefined;
}

/** What a restore changes. */
export type Founding = Pick<
  Description,
  | 'token'
  | 'etcdId'
  | 'members'
  | 'joining'
  | 'backup'
  | 'restore'
  | 'supersedes'
  | 'moved'
  | 'predecessors'
>;

export function foundingOf({
  token,
  etcdId,
  members,
  joining,
  backup,
  restore,
  supersedes,
  moved,
  predecessors,
}: Founding): Founding {
  return { token, etcdId, members, joining, backup, restore, supersedes, moved, predecessors };
}

/** Throws unless each of the fields has the given `typeof`. */
export function checkFields(
  value: unknown,
  types: Readonly<Record<string, string>>,
  path: string,
): void {
  const fields = new Map<string, unknown>(Object.entries(value ?? {}));
  for (const [name, type] of Object.entries(types)) {
    const field = fields.get(name) ?? undefined;
    if ((Array.isArray(field) ? 'array' : typeof field) === type) continue;
    throw failure(`${path} is damaged: "${name}" is missing or is no ${type}`);
  }
}

/** Returns the number of the first line that no continuation could make valid. The parser does not always name it. */
function faultyLineOf(text: string): number {
  const lines = text.split('\n');
  const index = lines.findIndex((_, last) => {
    const start = `${lines.slice(0, last + 1).join('\n')}\n`;
    try {
      JSON.parse(start);
      return false;
    } catch (error) {
      const { message } = errorOf(error);
      return !message.startsWith('Unexpected end') && !message.includes(`position ${start.length}`);
    }
  });
  return index < 0 ? lines.length : index + 1;
}

/** Our records have a few levels. Copying or writing one with thousands would overflow the stack. */
const DEPTH_MAX = 32;

function isDeeperThan(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return levels === 0 || Object.values(value).some((each) => isDeeperThan(each, levels - 1));
}

/** Reads a JSON file whose format is at most `formatMax`. */
export function parseRecord(text: string, path: string, formatMax: number = 1): unknown {
  requireMerged(text, path);
  const json = text.replace(/^\uFEFF/, '');
  let record: unknown;
  try {
    record = JSON.parse(json);
  } catch {
    // The parser's message may quote a secret among the settings.
    const number = faultyLineOf(json);
    const outsideStrings = json.split('\n')[number - 1]?.replaceAll(/"(?:[^"\\]|\\.)*"?/g, '');
    const advice = /\/[/*]|#/.test(outsideStrings ?? '')
      ? 'Remove the comment there, because JSON allows none'
      : 'Look for a missing or surplus comma there, or at the end of the line before';
    throw failure(`${path} is damaged: it is not valid JSON in line ${number}. ${advice}`);
  }
  if (isDeeperThan(record, DEPTH_MAX))
    throw failure(`${path} is damaged: it is nested more than ${DEPTH_MAX} levels deep`);
  checkFields(record, { format: 'number' }, path);
  if ((record as { format: number }).format <= formatMax) return record;
  throw failure(`${path} was written by a newer release; use the kvutl of that release`);
}

export const formatRecord = (record: object): string => `${JSON.stringify(record, undefined, 2)}\n`;

export function parseDescription(text: string, path: string): Description {
  const description = parseRecord(text, path, 2) as Description;
  checkFields(
    description,
    {
      id: 'string',
      version: 'number',
      token: 'string',
      members: 'array',
      users: 'array',
      ca: 'number',
      settings: 'object',
    },
    path,
  );
  const { members, users, backup, restore, beforeRestore } = description;
  if (beforeRestore !== undefined)
    checkFields(beforeRestore, { token: 'string', members: 'array' }, path);
  for (const member of [...members, ...(beforeRestore?.members ?? [])]) {
    checkFields(
      member,
      { name: 'string', host: 'string', port: 'number', aliases: 'array', dataId: 'string' },
      path,
    );
    checkName(member.name, 'member');
  }
  for (const user of users) checkName(user, 'user');
  if (description.revoked?.every((serial) => /^([\da-f]{2})+$/.test(serial)) === false)
    throw failure(`${path} is damaged: "revoked" has an entry that is no serial number`);
  if (backup !== undefined) checkFields(backup, { target: 'string', recipient: 'string' }, path);
  if (restore !== undefined) checkFields(restore, { from: 'string' }, path);
  return description;
}

export function memberNamed({ members }: Description, name: string): ListedMember {
  const member = members.find((each) => each.name === name);
  if (member !== undefined) return member;
  const names = members.map((each) => each.name).join(', ');
  throw failure(`the cluster has no member ${JSON.stringify(name)}; its members are ${names}`);
}

/** Adds the folder's user to a destination for ssh that names none. */
export const withSshUser = ({ ssh }: Pick<Description, 'ssh'>, destination: string): string =>
  ssh?.user === undefined || destination.includes('@') ? destination : `${ssh.user}@${destination}`;

/** See `MemberManifest.sshHost`. */
export const sshHostOf = (description: Description, member: ListedMember): string | undefined =>
  description.ssh?.user === undefined
    ? member.sshHost
    : withSshUser(description, member.sshHost ?? member.host);

/** Returns the member as it begins anew without data, perhaps at another address. It keeps its aliases unless `address` has some. */
export function reborn(
  former: ListedMember,
  address: MemberAddress | undefined,
  dataId: string,
): ListedMember {
  const { name, host, port } = address ?? former;
  const aliases = address?.aliases.length ? address.aliases : former.aliases;
  const { urls, sshHost, ownSettings } = former;
  const member = { name, host, port, aliases, dataId };
  if (host === former.host && port === former.port)
    return { ...member, urls, sshHost, ownSettings };
  const kept = Object.entries(ownSettings ?? {}).filter(([key]) => !key.endsWith('_URLS'));
  return { ...member, ...(kept.length > 0 && { ownSettings: Object.fromEntries(kept) }) };
}
