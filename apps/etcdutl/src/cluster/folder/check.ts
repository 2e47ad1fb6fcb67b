/** Compares the folder with the running cluster, because the folder may be an outdated copy, or describe a restore that never happened. */
import type { Member } from '@kv/client';
import { failure, Hint } from '../../utility.js';
import { urlsOf, type MemberAddress } from '../model/addresses.js';
import { DESCRIPTION_FILE, formatRecord, type Description } from '../model/description.js';
import { asArgument } from '../model/env-file.js';
import type { Draft } from './draft.js';
import { asRoot, BACKUP_KEY_FILE, backupKeyProblem, signerOf, hasRoot } from './keys.js';
import type { Report } from './next-steps.js';
import type { View } from './ports.js';
import { dropRestoreFiles, load } from './render.js';

export interface Survey {
  readonly description: Description;
  /** One for each member that has responded. */
  readonly views: readonly View[];
}

export const isAt = (address: MemberAddress, { peerUrls, clientUrls }: Member): boolean =>
  peerUrls.includes(urlsOf(address).peerUrl) || clientUrls.includes(urlsOf(address).clientUrl);

/** The ID of a founder is derived from the token. The recorded ID of the cluster still holds after the last founder has left. */
export async function isOwnCluster({ etcdId, token }: Description, view: View): Promise<boolean> {
  if (view.etcdId === etcdId) return true;
  const { foundingMemberId } = await import('@kv/member');
  return view.members.some(({ id, peerUrls }) => id === foundingMemberId(peerUrls, token));
}

export async function etcdIdOf(members: readonly MemberAddress[], token: string): Promise<string> {
  const { clusterIdOf, foundingMemberId } = await import('@kv/member');
  return clusterIdOf(
    members.map((each) => foundingMemberId([urlsOf(each).peerUrl], token)),
  ).toString(16);
}

/** The recorded ID, and the one with which these members would be founded, as after `init` or a restore by hand. A prepared restore has two of each. */
export async function ownIdsOf(description: Description): Promise<string[]> {
  const { beforeRestore } = description;
  const ids = [description, ...(beforeRestore ? [beforeRestore] : [])].map(
    async ({ etcdId, members, token }) => [etcdId ?? [], await etcdIdOf(members, token)].flat(),
  );
  return (await Promise.all(ids)).flat();
}

/** A later restore from a snapshot has to pass this revision. */
const withRevisionOf = (description: Description, { revision = 0 }: View): Description => ({
  ...description,
  highestRevision: Math.max(description.highestRevision ?? 0, revision),
});

/** Records that the restored cluster has run, and removes the copies of the backup's key or of the snapshot. */
export function endRestore(draft: Draft, description: Description): Description {
  const next = { ...description, beforeRestore: undefined };
  for (const { name } of next.members) dropRestoreFiles(draft, name);
  draft.put(DESCRIPTION_FILE, formatRecord(next));
  draft.write();
  return next;
}

/** Loads the folder, and asks its members and those at `others`. It ends a prepared restore if the restored cluster responds. */
export async function survey(draft: Draft, others: readonly MemberAddress[] = []): Promise<Survey> {
  const description = load(draft);
  const { members, beforeRestore } = description;
  const addresses = [...members, ...(beforeRestore?.members ?? []), ...others];
  const views = hasRoot(draft) ? await draft.ports.cluster.views(asRoot(draft, addresses)) : [];
  for (const view of beforeRestore ? views : []) {
    if (await isOwnCluster(description, view))
      return { description: endRestore(draft, withRevisionOf(description, view)), views };
  }
  return { description, views };
}

const waysOn = (draft: Draft): string =>
  `to keep the old cluster, run \`${draft.command('restore', '--cancel')}\`. To restore, stop all old members, and run \`${draft.command('apply', '--set-aside-data')}\`. A stopped practice cluster then needs \`${draft.command('run')}\`. The restored members wait until all are installed, and \`kvctl doctor\` names the missing ones.`;

export function requireNoRestore(draft: Draft, { description, views }: Survey): void {
  if (description.beforeRestore === undefined) return;
  const state =
    views.length > 0 ? 'the old cluster is serving' : 'the restored cluster does not respond';
  throw failure(
    `a restore is prepared in ${draft.ports.dir}, but ${state}`,
    new Hint(waysOn(draft)),
  );
}

/** An interrupted command or a forced recovery leaves a member that has not started, or one that only the folder has. Neither counts. */
async function differenceOf(description: Description, view: View): Promise<string | undefined> {
  if (!(await isOwnCluster(description, view)))
    return 'the cluster has another ID, as after a restore';
  const unknown = view.members.filter(
    (each) =>
      each.name !== '' &&
      !description.members.some((own) => own.name === each.name && isAt(own, each)),
  );
  if (unknown.length === 0) return undefined;
  return `the cluster has ${unknown.map(({ name, clientUrls }) => `${name} at ${clientUrls.join(',')}`).join(' and ')}`;
}

/** Returns a view that fits the folder. One is enough, because another member may lag. */
async function requireMatch(draft: Draft, { description, views }: Survey): Promise<View> {
  requireNoRestore(draft, { description, views });
  const differences = await Promise.all(views.map((view) => differenceOf(description, view)));
  const match = views[differences.indexOf(undefined)];
  if (match !== undefined) return match;
  throw failure(
    `${draft.ports.dir} is outdated: ${differences[0] ?? ''}`,
    new Hint(
      `use the current copy of the folder. If you have only this one, run \`${draft.command('sync')}\`.`,
    ),
  );
}

/** Loads the folder, and refuses one that the cluster contradicts. If no member responds, `views` is empty. */
export async function loadChecked(draft: Draft): Promise<Survey> {
  const found = await survey(draft);
  const { description, views } = found;
  if (views.length > 0) {
    const view = await requireMatch(draft, found);
    return {
      description: { ...withRevisionOf(description, view), etcdId: view.etcdId },
      views: [view],
    };
  }
  if (description.beforeRestore !== undefined)
    draft.notes.push(
      `Warning: the members' folders have a restore that is not known to have happened: ${waysOn(draft)}`,
    );
  return found;
}

/** Lists the members with a quorum before they are changed. It checks again, because `loadChecked` may have had no response, or a stale one. */
export async function confirmedMembers(
  draft: Draft,
  asked: readonly MemberAddress[],
): Promise<readonly Member[]> {
  const description = load(draft);
  requireNoRestore(draft, { description, views: [] });
  const views = [await draft.ports.cluster.members(asRoot(draft, asked))];
  return (await requireMatch(draft, { description, views })).members;
}

/**
 * Returns the users that only the cluster has, and warns that they get no certificate. It cannot refuse, because the API does not say which
 * users have a password.
 */
export async function unlistedUsers(
  draft: Draft,
  { description, views }: Survey,
): Promise<readonly string[]> {
  const users =
    views.length === 0
      ? undefined
      : await draft.ports.cluster.users(asRoot(draft, description.members));
  if (users === undefined) {
    draft.notes.push(
      'Warning: the cluster did not respond to these credentials. If this folder is an outdated copy, it may lack members, users or the present CA.',
    );
    return [];
  }
  const unlisted = users.filter((name) => !description.users.includes(name));
  if (unlisted.length > 0) {
    draft.notes.push(
      `Warning: these users of the cluster are not in the folder, and get NO new certificate: ${unlisted.join(', ')}.`,
      `For each that does not log in with a password, run \`${draft.command('issue', 'NAME')}\`.`,
    );
  }
  return unlisted;
}

/** Every command ends with this, so that a lost key is noticed while the cluster still has its data. */
export async function backupKeyWarnings(draft: Draft): Promise<Report> {
  const problem = await backupKeyProblem(draft, load(draft));
  if (problem === undefined) return [];
  return [
    `Warning: ${problem}, so this folder CANNOT RESTORE the backup. If you have no copy of the key, change the keys now (docs/guides/encrypt-backups.md).`,
  ];
}

/** git and many other tools make the files that they write readable for all. */
export function exposureWarnings(draft: Draft): Report {
  const { files, dir } = draft.ports;
  const keys = [`ca/${signerOf(load(draft))}/ca.key`, 'users/root/client.key', BACKUP_KEY_FILE];
  const exposed = keys.filter((path) => files.isExposed(path)).map((path) => draft.shown(path));
  if (exposed.length === 0) return [];
  return [
    `Warning: every user of this machine can read ${exposed.join(', ')}. Run "chmod -R go= ${asArgument(dir)}".`,
  ];
}
