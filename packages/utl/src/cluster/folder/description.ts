/** `cluster.json`, from which the folders of the members and the users are derived. */
import { errorOf } from '@kv/base';
import { failure } from '../../utility.js';
import { checkName, type MemberAddress } from './addresses.js';

export const DESCRIPTION_FILE = 'cluster.json';

export interface ListedMember extends MemberAddress {
  /** Changes when the member must no longer use its data: after a replacement or a restore. */
  readonly dataId: string;
  /** See `MemberManifest`. */
  readonly adoptsData?: true | undefined;
}

/** The values of the flags `--initial-restore-*`. */
export interface Restore {
  readonly from: string;
  readonly history?: string | undefined;
  readonly at?: string | undefined;
  readonly bumpRevision?: number | undefined;
}

export interface Description {
  readonly format: 1;
  /** Identifies the folder. Unlike the token and etcd's cluster ID, it survives a restore. */
  readonly id: string;
  /** Grows with every change. */
  readonly version: number;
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
  /** The number of the CA's folder below `ca`. During a replacement, this is the old CA, and the new one has the next number. */
  readonly ca: number;
  /** The last step of the CA's replacement that was written. */
  readonly caStep?: 1 | 2 | 3 | undefined;
  /** The variables that the operator has set for all members. */
  readonly settings: Readonly<Record<string, string>>;
  readonly backup?: { readonly target: string; readonly recipient: string } | undefined;
  readonly restore?: Restore | undefined;
  /** The old cluster, from when a restore is prepared until it is cancelled or is known to have happened. */
  readonly beforeRestore?: Founding | undefined;
}

/** What a restore changes. */
export type Founding = Pick<
  Description,
  'token' | 'etcdId' | 'members' | 'joining' | 'backup' | 'restore'
>;

export function foundingOf({
  token,
  etcdId,
  members,
  joining,
  backup,
  restore,
}: Founding): Founding {
  return { token, etcdId, members, joining, backup, restore };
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

/** Reads a JSON file of format 1. */
export function parseRecord(text: string, path: string): unknown {
  let record: unknown;
  try {
    record = JSON.parse(text.trimStart());
  } catch (error) {
    // The parser's message may quote a secret among the settings.
    const place = /\(line .*\)$/.exec(errorOf(error).message)?.[0] ?? '';
    throw failure(`${path} is damaged: it is not valid JSON ${place}`.trimEnd());
  }
  checkFields(record, { format: 'number' }, path);
  if ((record as { format: number }).format === 1) return record;
  throw failure(`${path} was written by a newer release; use the kvutl of that release`);
}

export const formatRecord = (record: object): string => `${JSON.stringify(record, undefined, 2)}\n`;

export function parseDescription(text: string, path: string): Description {
  const description = parseRecord(text, path) as Description;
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
