/**
 * Derives the folders of the members and the users from a description. The description is written first and each `member.json` last,
 * so the next command notices an interrupted one, and finishes it.
 */
import { isDeepStrictEqual } from 'node:util';
import { ExitError } from '@kv/ctl/internal';
import { readRevocationLists } from '@kv/rpc/tls';
import { failure, Hint } from '../../utility.js';
import { urlsOf } from '../model/addresses.js';
import {
  DESCRIPTION_FILE,
  formatRecord,
  parseDescription,
  sshHostOf,
  type Description,
  type ListedMember,
} from '../model/description.js';
import { parseEnv, withoutVariable, withVariable, type Variable } from '../model/env-file.js';
import {
  ANCESTRY_MAX,
  MANIFEST_FILE,
  namesInSetting,
  parseManifest,
  RESTORE_KEY_FILE,
  REVOKED_FILE,
  SNAPSHOT_FILE,
  type MemberManifest,
} from '../model/member-folder.js';
import { applicationEndpointsOf, fallbackEndpointsOf } from '../model/small-member.js';
import { CredentialWriter, type CredentialOptions } from './credentials.js';
import { digestOf, Draft } from './draft.js';
import { BACKUP_KEY_FILE, certificateOfCa, hasExpired, signerOf } from './keys.js';
import { variablesOf, needsPassword } from './member-settings.js';

export interface RenderOptions extends CredentialOptions {
  /** The variables that are written even over the operator's edits. */
  readonly overrides?: readonly string[];
  /** Begins a new ancestry, whose version is the time in seconds. The machines then accept even an outdated copy, and afterwards refuse the others. */
  readonly supersedesCopies?: boolean;
}

const MEMBER_HEADER = `# The settings of one member. Each variable is a flag of etcd: ETCD_NAME is --name.
# You may edit this file. Afterwards, run "kvutl cluster apply" with the cluster's folder.`;
const CLIENT_HEADER = `# kvctl reads this file if KVCTL_CLUSTER_DIR or --cluster-dir names its folder. Paths are relative to that folder.
# "kvutl cluster" rewrites it, so do not edit it.`;

export function manifestOf(draft: Draft, name: string): MemberManifest | undefined {
  const path = `${name}/${MANIFEST_FILE}`;
  const text = draft.read(path);
  return text === undefined ? undefined : parseManifest(text, draft.shown(path));
}

export const noFolder = (dir: string): Error =>
  failure(
    `${dir} is not a cluster's folder: it has no ${DESCRIPTION_FILE}`,
    new Hint('name the folder that `kvutl cluster init` wrote, and not that of a member.'),
  );

/** Reads the description as it is, and writes nothing. */
export function descriptionOf(draft: Draft): Description {
  const text = draft.read(DESCRIPTION_FILE);
  if (text === undefined) throw noFolder(draft.ports.dir);
  const description = parseDescription(text, draft.shown(DESCRIPTION_FILE));
  if (description.format === 2) return description;
  // Format 1 has no list of the issued certificates. The next change of the folder stores this conversion.
  return { ...description, format: 2, unknownUpToCa: signerOf(description) };
}

/** Reads the description, and derives the other files again if a command was interrupted, or if two copies were merged. */
export function load(draft: Draft): Description {
  const description = descriptionOf(draft);
  const { members, version } = description;
  const isUnfinished = members.some(({ name }) => manifestOf(draft, name)?.version !== version);
  const stale = staleFileOf(draft, description);
  if (!isUnfinished && stale === undefined) return description;
  const signer = signerOf(description);
  const canSign =
    draft.read(`ca/${signer}/ca.key`) !== undefined &&
    !hasExpired(draft, certificateOfCa(draft, signer));
  if (!canSign && stale === undefined) return description;
  const attempt = new Draft(draft.ports);
  try {
    // This is a change of its own, because two copies of a half-written folder get different keys, and one may have an edit.
    render(attempt, withListedRevocations(draft, description));
  } catch (error) {
    // A lost or expired CA must not block its own replacement. `apply` refuses the stale files.
    if (!canSign && error instanceof ExitError) return description;
    throw error;
  }
  attempt.write();
  draft.notes.push(...attempt.notes);
  if (!isUnfinished)
    draft.notes.push(
      `${draft.shown(stale ?? '')} did not fit ${DESCRIPTION_FILE}, as after a merge, so the members' files were derived again.`,
    );
  return descriptionOf(draft);
}

/** Names a file of a member that was derived from another description than this one. */
export function staleFileOf(draft: Draft, description: Description): string | undefined {
  const { members, ancestry, revoked } = description;
  for (const member of members) {
    const { name } = member;
    const listed = revokedIn(draft, name);
    if (revoked !== undefined && !isDeepStrictEqual(new Set(listed), new Set(revoked)))
      return `${name}/${REVOKED_FILE}`;
    const manifest = manifestOf(draft, name);
    const isDerived =
      isDeepStrictEqual(manifest?.ancestry, ancestry) &&
      manifest?.dataId === member.dataId &&
      isDeepStrictEqual(manifest.generated, digestsOf(variablesOf(description, member)));
    if (!isDerived) return `${name}/${MANIFEST_FILE}`;
  }
  return undefined;
}

const revokedIn = (draft: Draft, member: string): string[] =>
  (
    readRevocationLists(Buffer.from(draft.read(`${member}/${REVOKED_FILE}`) ?? '', 'base64')) ?? []
  ).flatMap(({ serials }) => [...serials]);

/** A merge may have taken the description from one side and the binary list from the other. Neither side's revocations may be lost. */
function withListedRevocations(draft: Draft, description: Description): Description {
  const { revoked, members } = description;
  const listed = members.flatMap(({ name }) => revokedIn(draft, name));
  return { ...description, revoked: revoked && [...new Set([...revoked, ...listed])] };
}

const digestsOf = (variables: readonly Variable[]): Record<string, string> =>
  Object.fromEntries(variables.map(({ name, value }) => [name, digestOf(value)]));

/** Adds the description, and every change that follows from it, to the draft. */
export function render(draft: Draft, description: Description, options: RenderOptions = {}): void {
  const least = options.supersedesCopies === true ? Math.floor(draft.ports.nowMs / 1000) : 0;
  const version = Math.max(description.version + 1, least);
  const next: Description = {
    ...description,
    version,
    ancestry: [...(description.ancestry ?? []), draft.ports.newId()].slice(-ANCESTRY_MAX),
    ...(options.supersedesCopies === true && { supersedesBelow: version }),
  };
  draft.put(DESCRIPTION_FILE, formatRecord(next));
  new Renderer(draft, next, options).render();
}

/** Deletes the files that only a prepared restore needs, except for the snapshot that `kept` names. */
export function dropRestoreFiles(draft: Draft, member: string, kept?: string): void {
  draft.put(`${member}/${RESTORE_KEY_FILE}`, undefined);
  for (const name of draft.ports.files.list(member))
    if (SNAPSHOT_FILE.test(name) && name !== kept) draft.putLarge(`${member}/${name}`);
}

/** See `MemberManifest.contents`. The files of a restore come and go without a change. */
export function contentsOf(draft: Draft, member: string): string {
  const path = `${member}/etcd.env`;
  const settings = parseEnv(draft.read(path) ?? '', draft.shown(path));
  const files = [...settings.values()]
    .flatMap((value) => namesInSetting(value))
    .filter((name) => name !== RESTORE_KEY_FILE && !SNAPSHOT_FILE.test(name));
  const texts = [...new Set(files)].sort().map((name) => draft.read(`${member}/${name}`));
  return digestOf(JSON.stringify([[...settings].sort(), texts]));
}

/** Makes the operator's edits a step of the ancestry, so that the machines will refuse a copy that lacks them. */
export function recordEdits(draft: Draft, description: Description): void {
  const isEdited = description.members.some(
    ({ name }) => manifestOf(draft, name)?.contents !== contentsOf(draft, name),
  );
  if (!isEdited) return;
  render(draft, description);
  draft.write();
}

class Renderer {
  readonly #draft: Draft;
  readonly #description: Description;
  readonly #options: RenderOptions;
  readonly #credentials: CredentialWriter;

  constructor(draft: Draft, description: Description, options: RenderOptions) {
    this.#draft = draft;
    this.#description = description;
    this.#options = options;
    this.#credentials = new CredentialWriter(draft, description, options);
  }

  render(): void {
    const { members, users, backup } = this.#description;
    for (const name of users) this.#user(name);
    const ofBackup = backup && {
      KVCTL_BACKUP: backup.target,
      KVCTL_BACKUP_KEY_FILE: BACKUP_KEY_FILE,
    };
    this.#draft.put('client.env', this.#clientEnv('users/root/', ofBackup));
    for (const name of this.#draft.ports.files.list()) {
      if (!members.some((member) => member.name === name)) this.#formerMember(name);
    }
    for (const member of members) this.#member(member);
  }

  #clientEnv(prefix: string, more: Readonly<Record<string, string>> = {}): string {
    return Object.entries({
      ETCDCTL_ENDPOINTS: applicationEndpointsOf(this.#description),
      ETCDCTL_CACERT: `${prefix}ca.crt`,
      ETCDCTL_CERT: `${prefix}client.crt`,
      ETCDCTL_KEY: `${prefix}client.key`,
      ...(needsPassword(this.#description) && { KVCTL_LOGIN: 'password' }),
      ...more,
    }).reduce((text, [name, value]) => withVariable(text, { name, value }), CLIENT_HEADER);
  }

  #user(name: string): void {
    this.#credentials.user(name);
    const fallbacks = fallbackEndpointsOf(this.#description);
    const more = fallbacks === '' ? {} : { KVCTL_FALLBACK_ENDPOINTS: fallbacks };
    this.#draft.put(`users/${name}/client.env`, this.#clientEnv('', more));
  }

  #member(member: ListedMember): void {
    const { name, dataId, adoptsData, takesOver } = member;
    const { id: clusterId, version, ancestry, supersedesBelow } = this.#description;
    const { members, restore, beforeRestore } = this.#description;
    const snapshot = restore?.snapshot;
    if (beforeRestore === undefined) dropRestoreFiles(this.#draft, name);
    else if (snapshot !== undefined) dropRestoreFiles(this.#draft, name, snapshot.name);
    const before = manifestOf(this.#draft, name);
    // A new machine gets a new key, and a new address needs a new certificate.
    const isNew = before?.dataId !== dataId || before.peerUrl !== urlsOf(member).peerUrl;
    this.#credentials.member(member, isNew, members[0]?.name ?? name);
    const generated = this.#settings(member, before?.generated ?? {});
    const manifest: MemberManifest = {
      format: 1,
      name,
      clusterId,
      version,
      supersedesBelow,
      contents: contentsOf(this.#draft, name),
      dataId,
      adoptsData,
      takesOver,
      sshHost: sshHostOf(this.#description, member),
      secrets: [RESTORE_KEY_FILE, ...(snapshot ? [snapshot.name] : [])],
      startRevision: restore?.startRevision,
      snapshot,
      ...urlsOf(member),
      generated,
      ancestry,
    };
    this.#draft.put(`${name}/${MANIFEST_FILE}`, formatRecord(manifest));
  }

  /** Touches only the variables whose generated value has changed, so the operator's edits stay. Returns the new digests. */
  #settings(
    member: ListedMember,
    recorded: Readonly<Record<string, string>>,
  ): Record<string, string> {
    const draft = this.#draft;
    const { overrides = [] } = this.#options;
    const path = `${member.name}/etcd.env`;
    let text = draft.read(path) ?? MEMBER_HEADER;
    const present = parseEnv(text, draft.shown(path));
    const before = present.size === 0 ? {} : recorded;
    const variables = variablesOf(this.#description, member);
    const after = digestsOf(variables);
    const edited: string[] = [];
    for (const name of new Set([...Object.keys({ ...after, ...before }), ...overrides])) {
      if (before[name] === after[name] && !overrides.includes(name)) continue;
      const value = present.get(name);
      if (value !== undefined && ![before[name], after[name]].includes(digestOf(value)))
        edited.push(name);
      const variable = variables.find((each) => each.name === name);
      text = variable === undefined ? withoutVariable(text, name) : withVariable(text, variable);
    }
    if (edited.length === 0) {
      draft.put(path, text);
    } else {
      draft.supersede(path, text);
      draft.notes.push(
        `Your edit of ${edited.join(', ')} in ${draft.shown(path)} was replaced. The earlier file is in ${draft.shown('retired')}.`,
      );
    }
    return after;
  }

  /** The manifest stays, so that the member can still be stopped and uninstalled by the name of its folder. */
  #formerMember(name: string): void {
    const draft = this.#draft;
    const manifest = manifestOf(draft, name);
    if (manifest?.name !== name || manifest.isRemoved === true) return;
    for (const file of ['member.key', 'member.crt', 'etcd.env'])
      draft.supersede(`${name}/${file}`, undefined);
    for (const file of ['ca.crt', REVOKED_FILE]) draft.put(`${name}/${file}`, undefined);
    dropRestoreFiles(draft, name);
    const { version } = this.#description;
    draft.put(
      `${name}/${MANIFEST_FILE}`,
      formatRecord({ ...manifest, version, generated: {}, isRemoved: true }),
    );
  }
}
