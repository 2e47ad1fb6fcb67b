/** `kvutl cluster init`: writes a new cluster's folder. */
import { RECIPE_EDITION } from '@kv/base/recipe';
import { failure, Hint } from '../../utility.js';
import { loadAuthority, type Credentials } from '../certificates/index.js';
import { checkMembers, formatMember, parseMember, type MemberAddress } from '../model/addresses.js';
import { DESCRIPTION_FILE, type Description, type SshLogin } from '../model/description.js';
import { shownSetting, SMALL_MEMBER, smallMemberOf } from '../model/small-member.js';
import { loadChecked } from './check.js';
import type { Draft } from './draft.js';
import { BACKUP_KEY_FILE, certificateOfCa, putAuthority, signerOf } from './keys.js';
import {
  backupSteps,
  chainNotes,
  doctorSteps,
  expiryOf,
  installSteps,
  sizeNotes,
  type Report,
} from './next-steps.js';
import { render } from './render.js';
import { withSettings, type Settings } from './set.js';

export interface InitOptions {
  /** Each is `NAME=HOST[:PORT][,ALIAS...]`. */
  readonly members: readonly string[];
  readonly backup?: string | undefined;
  readonly settings?: Settings | undefined;
  readonly ca?: Credentials | undefined;
  readonly days?: number | undefined;
  readonly ssh?: SshLogin | undefined;
}

/** What an interrupted `init`, or `kvutl cluster run`, may have created before the description. */
const EARLY_NAMES: readonly string[] = ['ca', 'retired', BACKUP_KEY_FILE, 'machines', 'backup'];

export async function init(draft: Draft, options: InitOptions): Promise<Report> {
  const members = options.members.map(parseMember);
  checkMembers(members);
  const { length } = members;
  if (length % 2 === 0) {
    throw failure(
      `a cluster needs an odd number of members, usually 3 or 5: a cluster of ${length} tolerates only as many failures as a cluster of ${length - 1}`,
    );
  }
  const { backup } = options;
  const settings = {
    ...options.settings,
    ...(backup !== undefined && { ETCD_BACKUP_DIR: backup }),
  };
  const exists = draft.read(DESCRIPTION_FILE) !== undefined;
  const request = { ...options, members, settings };
  const description = exists ? await loadSame(draft, request) : await create(draft, request);
  return [
    `The cluster's folder is ready: ${draft.ports.dir}${exists ? ' (it existed already, and keeps its keys)' : ''}`,
    ...sizeNotes(description),
    '',
    "Keep this folder secret, and keep a copy of it away from the members' machines.",
    `The keys in ${draft.shown('ca')} and ${draft.shown('users/root')} give full access to the cluster.`,
    `The certificates expire ${expiryOf(draft, description, 'root')}`,
    ...backupSteps(draft, description),
    ...chainNotes(draft, description),
    'Unless the machines have the programs, the next command also needs --archive with the file of the release for Linux.',
    ...installSteps(draft, members),
    ...doctorSteps(draft),
  ];
}

interface Request extends Pick<InitOptions, 'ca' | 'days' | 'ssh'> {
  readonly members: readonly MemberAddress[];
  readonly settings: Settings;
}

async function create(
  draft: Draft,
  { members, settings, ca, days, ssh }: Request,
): Promise<Description> {
  const { dir, files, newId } = draft.ports;
  const other = files.list().find((name) => !EARLY_NAMES.includes(name));
  if (other !== undefined)
    throw failure(
      `${dir} contains ${other}, but no ${DESCRIPTION_FILE}; name a new or empty folder`,
    );
  putAuthority(draft, 1, ca);
  const id = newId();
  const listed = members.map((member) => ({ ...member, dataId: newId() }));
  const plain: Description = {
    format: 2,
    id,
    version: 0,
    token: `cluster-${id}`,
    members: listed,
    users: ['root'],
    // With a list from the start, a revocation needs no restart.
    revoked: [],
    ca: 1,
    recipeEdition: RECIPE_EDITION,
    settings: {},
    ssh,
  };
  const description = await withSettings(draft, plain, settings);
  render(draft, description, { days });
  draft.write();
  return description;
}

/** The cluster may be running, so a second `init` must not redefine it. */
async function loadSame(
  draft: Draft,
  { members, settings, ca, ssh }: Request,
): Promise<Description> {
  const { dir, nowMs } = draft.ports;
  const { description } = await loadChecked(draft);
  const refusal = (what: string, command: string): Error =>
    failure(
      `${dir} already describes a cluster with ${what}`,
      new Hint(
        `change that cluster with \`kvutl cluster ${command}\`. If it has never served, begin again in another folder.`,
      ),
    );
  const listOf = (list: readonly MemberAddress[]): string =>
    list.map(formatMember).sort().join(' ');
  if (listOf(members) !== listOf(description.members)) {
    throw refusal(`other members: ${listOf(description.members)}`, 'add|replace|remove');
  }
  const present: Settings = {
    ...description.settings,
    ETCD_BACKUP_DIR: description.backup?.target,
    [SMALL_MEMBER]: smallMemberOf(description),
  };
  const changed = Object.keys(settings).find((name) => settings[name] !== present[name]);
  if (changed !== undefined) throw refusal(`another value of ${shownSetting(changed)}`, 'set');
  if (ssh && (ssh.user !== description.ssh?.user || ssh.port !== description.ssh?.port))
    throw refusal('another user or port for ssh', 'set');
  if (
    ca !== undefined &&
    loadAuthority({ ...ca, nowMs }).trusted !== certificateOfCa(draft, signerOf(description))
  ) {
    throw refusal('another CA', 'replace-ca');
  }
  return description;
}
