/**
 * `kvutl cluster adopt`: writes a folder for a running cluster. The folder begins at step 1 of `replace-ca`, with the cluster's present CAs as
 * the old ones, because it needs a CA whose key it has. It changes no machine.
 */
import { kindOfRecipient, newKeyPair } from '@kv/age';
import { failure, Hint } from '../../utility.js';
import { isIssuedBy, splitBundle } from '../certificates/index.js';
import { draftTextOf } from '../folder/disk.js';
import type { Draft } from '../folder/draft.js';
import { BACKUP_KEY_FILE, putAuthority } from '../folder/keys.js';
import { commandOf, type Report } from '../folder/next-steps.js';
import { render } from '../folder/render.js';
import { FORMER_CA_FILES } from '../folder/trust.js';
import { hostOf, urlsOf } from '../model/addresses.js';
import { DESCRIPTION_FILE, type Description, type SshLogin } from '../model/description.js';
import { adoptedMember, type AdoptedMember, type Found } from './adopted-member.js';

/** Asks the machine at this destination of ssh about its member. */
export type Describe = (destination: string) => Promise<Found>;

const originOf = (url: string | undefined): string | undefined =>
  URL.parse(url?.split(',')[0] ?? '')?.origin;
const peerUrlOf = ({ settings }: Found): string | undefined =>
  originOf(settings['ETCD_INITIAL_ADVERTISE_PEER_URLS']);

/** Asks the given machines, and then those of the other members at the hosts of their peer URLs. */
async function findAll(destinations: readonly string[], describe: Describe): Promise<Found[]> {
  const all: Found[] = [];
  const ask = async (destination: string): Promise<void> => {
    const found = await describe(destination);
    if (!all.some((each) => peerUrlOf(each) === peerUrlOf(found))) all.push(found);
  };
  for (const destination of destinations) await ask(destination);
  const [first] = all;
  const user = /^.*@/.exec(destinations[0] ?? '')?.[0] ?? '';
  for (const { name, peerUrl, isLearner } of first?.members ?? []) {
    if (isLearner || name === '')
      throw failure(
        `the member at ${peerUrl} is a learner, or has not started. Promote it or remove it first`,
      );
    if (!all.some((each) => peerUrlOf(each) === peerUrl))
      await ask(user + hostOf(new URL(peerUrl)));
    if (!all.some((each) => peerUrlOf(each) === peerUrl))
      throw failure(
        `none of the machines has ${name} with the peer URL ${peerUrl}. Name its machine too`,
      );
  }
  const stranger = all.find(
    (each) =>
      each.etcdId !== first?.etcdId ||
      !first.members.some(({ peerUrl }) => peerUrl === peerUrlOf(each)),
  );
  if (stranger !== undefined)
    throw failure(
      `the member on ${stranger.destination} is not in the same cluster as the one on ${first?.destination ?? ''}`,
    );
  return all.toSorted((a, b) =>
    (a.settings['ETCD_NAME'] ?? '').localeCompare(b.settings['ETCD_NAME'] ?? '', 'en'),
  );
}

/** Returns the one value that all members have for something that the folder holds once. */
function commonValue<T>(all: readonly Found[], what: string, valueOf: (found: Found) => T): T {
  const values = new Set(all.map(valueOf));
  if (values.size > 1)
    throw failure(
      `the members differ in ${what}, but a folder has one for all. Make them equal first`,
    );
  return [...values][0] as T;
}

const bundleOf = (texts: readonly (string | undefined)[]): string =>
  [...new Set(texts.flatMap((text) => splitBundle(text)))].join('');

/** No setting of a member says with which CA its clients verify it. If none of its own CAs fits, the top of its chain stands in. */
function putFormerCas(draft: Draft, adopted: readonly AdoptedMember[]): void {
  const peers = bundleOf(adopted.map(({ peerCa }) => peerCa));
  const clients = bundleOf(adopted.map(({ clientCa }) => clientCa)) || peers;
  const servers = adopted.flatMap(({ serverChain }) => {
    const chain = splitBundle(serverChain);
    const fitting = [clients, peers].find((cas) => chain.some((each) => isIssuedBy(each, cas)));
    return fitting ?? chain.slice(-1);
  });
  draft.put(FORMER_CA_FILES.clients, clients);
  draft.put(FORMER_CA_FILES.peers, peers);
  draft.put(FORMER_CA_FILES.servers, bundleOf(servers));
}

async function withBackup(
  draft: Draft,
  description: Description,
  all: readonly Found[],
): Promise<Description> {
  const target = commonValue(all, 'backup-dir', ({ settings }) => settings['ETCD_BACKUP_DIR']);
  const former = commonValue(
    all,
    'backup-recipient',
    ({ settings }) => settings['ETCD_BACKUP_RECIPIENT'],
  );
  if (target === undefined) return description;
  // The recipients of one file must all be of one kind.
  const { identity, recipient } = await newKeyPair(kindOfRecipient(former ?? ''));
  draft.supersede(BACKUP_KEY_FILE, `# public key: ${recipient}\n${identity}\n`);
  if (former === undefined) return { ...description, backup: { target, recipient, isPlain: true } };
  const settings = { ...description.settings, ETCD_BACKUP_RECIPIENT: `${former},${recipient}` };
  return { ...description, settings, backup: { target, recipient } };
}

function backupLines(draft: Draft, { backup, highestRevision = 0 }: Description): Report {
  if (backup === undefined) return ['The cluster has NO BACKUP, and the folder adds none.'];
  if (backup.isPlain === true) return [`The backup in ${backup.target} stays unencrypted.`];
  return [
    `The backup gets a further key, ${draft.shown(BACKUP_KEY_FILE)}, which opens the files from the next full backup on. The leader writes that after \`apply\`.`,
    `All files before it, with every revision up to ${highestRevision} at least, NEED THE EARLIER KEY. \`kvutl snapshot list\` shows which they are. If you have that key, append it to ${BACKUP_KEY_FILE}.`,
    'The earlier key also opens the new files, until you take it out of backup-recipient (docs/guides/encrypt-backups.md).',
  ];
}

export async function adoptCluster(
  draft: Draft,
  destinations: readonly string[],
  describe: Describe,
  ssh?: SshLogin,
): Promise<Report> {
  const { dir, files, newId } = draft.ports;
  if (draft.read(DESCRIPTION_FILE) !== undefined) {
    throw failure(
      `${dir} already describes a cluster`,
      new Hint(
        `to go on with an adoption, run \`${draft.command('apply')}\`. Otherwise name a new folder.`,
      ),
    );
  }
  const all = await findAll(destinations, describe);
  const adopted = all.map((found) => adoptedMember(found, newId()));
  const names = adopted.map(({ member }) => member.name);
  if (new Set(names.map((name) => name.toLowerCase())).size < names.length)
    throw failure('two members have the same name. Restart one with another --name first');
  // These are what an interrupted adoption has left.
  const other = files
    .list()
    .find((name) => ![...names, 'ca', 'retired', BACKUP_KEY_FILE].includes(name));
  if (other !== undefined) throw failure(`${dir} contains ${other}; name a new or empty folder`);
  const [first = {}, ...others] = adopted.map(({ member }) => member.ownSettings ?? {});
  const isShared = ([name, value]: [string, string]): boolean =>
    !name.endsWith('_URLS') && others.every((each) => each[name] === value);
  const settings = Object.fromEntries(Object.entries(first).filter(isShared));
  const installed = all.filter(({ record }) => record !== undefined);
  const id =
    commonValue(
      installed,
      'the folder that has installed them',
      ({ record }) => record?.clusterId,
    ) ?? newId();
  const lists = adopted.map(({ revoked }) => revoked);
  const plain: Description = {
    format: 2,
    id,
    version: Math.max(0, ...all.map(({ record }) => record?.version ?? 0)),
    token: (installed[0] ?? all[0])?.settings['ETCD_INITIAL_CLUSTER_TOKEN'] ?? 'etcd-cluster',
    etcdId: all[0]?.etcdId,
    members: adopted.map(({ member }) => ({
      ...member,
      ownSettings: Object.fromEntries(
        Object.entries(member.ownSettings ?? {}).filter(([name]) => !(name in settings)),
      ),
    })),
    users: ['root'],
    revoked: lists.every((list) => list !== undefined) ? [...new Set(lists.flat())] : undefined,
    unknownUpToCa: 1,
    highestRevision: Math.max(...all.map(({ revision }) => revision)),
    adoption: {
      checksClients: commonValue(all, 'whether they have a trusted-ca-file', ({ settings: own }) =>
        Boolean(own['ETCD_TRUSTED_CA_FILE']),
      ),
      peerNames: [...new Set(adopted.flatMap(({ peerNames }) => peerNames))],
    },
    ca: 1,
    caStep: 1,
    ssh,
    settings,
  };
  const description = await withBackup(draft, plain, all);
  putFormerCas(draft, adopted);
  putAuthority(draft, 2, undefined);
  for (const { member, files: own } of adopted)
    for (const [name, content] of own)
      draft.supersede(`${member.name}/${name}`, draftTextOf(name, content));
  render(draft, description, { supersedesCopies: true });
  draft.write();
  const isForced = all.some((each) => each.settings['ETCD_FORCE_NEW_CLUSTER'] === 'true');
  return [
    `The cluster's folder is ready: ${dir}. It has ${description.members.map((each) => `${each.name} at ${urlsOf(each).clientUrl}`).join(', ')}.`,
    'No machine was changed yet. The members keep their flags, and the folder turns on no authentication and no feature.',
    ...(isForced
      ? ['Warning: a member runs with --force-new-cluster, which the folder leaves out.']
      : []),
    "Keep this folder secret, and keep a copy of it away from the members' machines.",
    ...backupLines(draft, description),
    '',
    'Next, let the members trust the new CA of this folder beside their present ones. They restart one at a time:',
    commandOf(draft, 'apply'),
    `Then make every application trust ${draft.shown('users/root/ca.crt')}, which has the old and the new CA, and take the next step.`,
    'All present certificates stay valid until the step after that.',
    commandOf(draft, 'replace-ca', '--users-updated'),
  ];
}
