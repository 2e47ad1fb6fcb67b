/**
 * Derives the folders of the members and the users from a description. The description is written first and each `member.json` last,
 * so the next command notices an interrupted one, and finishes it.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { MEMBER_COMMON_NAME } from '@kv/base/recipe';
import { failure, Hint } from '../../utility.js';
import {
  CertificateError,
  isIssuedBy,
  issueMember,
  issueUser,
  type Authority,
  type Credentials,
} from '../certificates/index.js';
import { urlsOf } from './addresses.js';
import {
  DESCRIPTION_FILE,
  formatRecord,
  parseDescription,
  type Description,
  type ListedMember,
} from './description.js';
import { digestOf, type Draft } from './draft.js';
import { parseEnv, withoutVariable, withVariable } from './env-file.js';
import {
  authorityOf,
  BACKUP_KEY_FILE,
  certificateOfCa,
  hasExpired,
  signerOf,
  trustedOf,
} from './keys.js';
import {
  MANIFEST_FILE,
  parseManifest,
  RESTORE_KEY_FILE,
  type MemberManifest,
} from './member-folder.js';
import { variablesOf } from './member-settings.js';

export interface RenderOptions {
  /** Whether a certificate is replaced although it fits the description. `folder` is `m1` or `users/app`. */
  readonly renews?: (folder: string, cert: string) => boolean;
  readonly days?: number | undefined;
  /** The variables that are written even over the operator's edits. */
  readonly overrides?: readonly string[];
  /** Raises the version to the time in seconds. The machines then accept even an outdated copy, and afterwards refuse the other copies. */
  readonly supersedesCopies?: boolean;
}

const MEMBER_HEADER = `# The settings of one member. Each variable is a flag of etcd: ETCD_NAME is --name.
# You may edit this file. Afterwards, run "kvutl cluster install" with this folder on the member's machine.`;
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

/** Reads the description, and finishes the files of a command that was interrupted. */
export function load(draft: Draft): Description {
  const text = draft.read(DESCRIPTION_FILE);
  if (text === undefined) throw noFolder(draft.ports.dir);
  const description = parseDescription(text, draft.shown(DESCRIPTION_FILE));
  const { members, version } = description;
  const isUnfinished = members.some(({ name }) => manifestOf(draft, name)?.version !== version);
  const signer = signerOf(description);
  const hasKey = draft.read(`ca/${signer}/ca.key`) !== undefined;
  // A lost or expired CA can finish nothing, and must not block its own replacement.
  if (isUnfinished && hasKey && !hasExpired(draft, certificateOfCa(draft, signer))) {
    new Renderer(draft, description, {}).render();
    draft.write();
  }
  return description;
}

/** Adds the description, and every change that follows from it, to the draft. */
export function render(draft: Draft, description: Description, options: RenderOptions = {}): void {
  const least = options.supersedesCopies === true ? Math.floor(draft.ports.nowMs / 1000) : 0;
  const next = { ...description, version: Math.max(description.version + 1, least) };
  draft.put(DESCRIPTION_FILE, formatRecord(next));
  new Renderer(draft, next, options).render();
}

function fits({ cert, key }: Credentials, caCert: string): boolean {
  try {
    return (
      isIssuedBy(cert, caCert) && new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))
    );
  } catch {
    // A file that is missing or damaged is replaced like one that does not match.
    return false;
  }
}

class Renderer {
  readonly #draft: Draft;
  readonly #description: Description;
  readonly #options: RenderOptions;
  /** It is loaded only to issue a certificate, so other commands work while the CA's key is locked away. */
  #signer: Authority | undefined;

  constructor(draft: Draft, description: Description, options: RenderOptions) {
    this.#draft = draft;
    this.#description = description;
    this.#options = options;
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
      ETCDCTL_ENDPOINTS: this.#description.members.map((each) => urlsOf(each).clientUrl).join(','),
      ETCDCTL_CACERT: `${prefix}ca.crt`,
      ETCDCTL_CERT: `${prefix}client.crt`,
      ETCDCTL_KEY: `${prefix}client.key`,
      ...more,
    }).reduce((text, [name, value]) => withVariable(text, { name, value }), CLIENT_HEADER);
  }

  #credentials(
    folder: string,
    stem: string,
    isStale: boolean,
    issue: (ca: Authority, lifetime: { nowMs: number; days: number | undefined }) => Credentials,
  ): void {
    const draft = this.#draft;
    const { renews, days } = this.#options;
    const number = signerOf(this.#description);
    const [certPath, keyPath] = [`${folder}/${stem}.crt`, `${folder}/${stem}.key`];
    draft.put(`${folder}/ca.crt`, trustedOf(draft, this.#description));
    const present = { cert: draft.read(certPath) ?? '', key: draft.read(keyPath) ?? '' };
    const isUsable = !isStale && fits(present, certificateOfCa(draft, number));
    if (isUsable && renews?.(folder, present.cert) !== true) return;
    this.#signer ??= authorityOf(draft, number);
    const { cert, key } = issue(this.#signer, { nowMs: draft.ports.nowMs, days });
    // The old certificate is kept too, because a revocation list needs its serial number.
    draft.supersede(keyPath, key);
    draft.supersede(certPath, cert);
  }

  #user(name: string): void {
    const commonName = this.#description.nameless?.includes(name) === true ? undefined : name;
    this.#credentials(`users/${name}`, 'client', false, (ca, lifetime) =>
      issueUser(ca, { name: commonName, ...lifetime }),
    );
    this.#draft.put(`users/${name}/client.env`, this.#clientEnv(''));
  }

  #member(member: ListedMember): void {
    const { name, host, aliases, dataId, adoptsData } = member;
    const { id: clusterId, version, beforeRestore } = this.#description;
    if (beforeRestore === undefined) this.#draft.put(`${name}/${RESTORE_KEY_FILE}`, undefined);
    const before = manifestOf(this.#draft, name);
    // A new machine gets a new key. A member's addresses never change without its `dataId`.
    this.#credentials(name, 'member', before?.dataId !== dataId, (ca, lifetime) => {
      const issue = (...local: string[]): Credentials => {
        const hosts = [...new Set([host, ...aliases, ...local])];
        return issueMember(ca, { commonName: MEMBER_COMMON_NAME, hosts, ...lifetime });
      };
      try {
        return issue('127.0.0.1', 'localhost');
      } catch (error) {
        // The name constraints of an existing CA may exclude these two.
        if (error instanceof CertificateError) return issue();
        throw error;
      }
    });
    const generated = this.#settings(member, before?.generated ?? {});
    const manifest: MemberManifest = {
      format: 1,
      name,
      clusterId,
      version,
      dataId,
      adoptsData,
      secrets: [RESTORE_KEY_FILE],
      ...urlsOf(member),
      generated,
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
    const after = Object.fromEntries(variables.map(({ name, value }) => [name, digestOf(value)]));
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

  /** The manifest stays, so that the member can still be stopped by the name of its folder. */
  #formerMember(name: string): void {
    const draft = this.#draft;
    const manifest = manifestOf(draft, name);
    if (manifest?.name !== name || manifest.isRemoved === true) return;
    for (const file of ['member.key', 'member.crt', 'etcd.env'])
      draft.supersede(`${name}/${file}`, undefined);
    for (const file of ['ca.crt', RESTORE_KEY_FILE]) draft.put(`${name}/${file}`, undefined);
    const { version } = this.#description;
    draft.put(
      `${name}/${MANIFEST_FILE}`,
      formatRecord({ ...manifest, version, generated: {}, isRemoved: true }),
    );
  }
}
