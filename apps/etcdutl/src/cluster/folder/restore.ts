/** `kvutl cluster restore`: prepares the members' folders so that they found the cluster anew from a backup, a snapshot or another cluster. */
import { failure, Hint } from '../../utility.js';
import {
  checkBackupTarget,
  checkMembers,
  parseMove,
  type MemberAddress,
} from '../model/addresses.js';
import {
  foundingOf,
  memberNamed,
  reborn,
  type Description,
  type Restore,
} from '../model/description.js';
import { asArgument } from '../model/env-file.js';
import { RESTORE_KEY_FILE } from '../model/member-folder.js';
import { applicationEndpointsOf } from '../model/small-member.js';
import { etcdIdOf, ownIdsOf } from './check.js';
import type { Draft } from './draft.js';
import { BACKUP_KEY_FILE, hasExpired, withBackupTarget } from './keys.js';
import { bucketSettingsOf, variablesOf } from './member-settings.js';
import { aliasNotes, commandOf, doctorSteps, installSteps, type Report } from './next-steps.js';
import { STAGED_SNAPSHOT, type Tried } from './ports.js';
import { withPredecessor } from './predecessors.js';
import { namesWith, surveyRestore, withoutRestore } from './prepared-restore.js';
import { render } from './render.js';

export interface RestoreOptions extends Pick<Restore, 'history' | 'at'> {
  /** The members that have new addresses, as `NAME=HOST`. */
  readonly members?: readonly string[];
  /** The members whose machines are lost. The restored cluster does not have them. */
  readonly without?: readonly string[];
  readonly from?: string | undefined;
  /** Whether `from` is a snapshot file or another cluster's folder. The members then get the data as a file. */
  readonly isSnapshot?: boolean;
  readonly skipsHashCheck?: boolean;
  /** The highest revision that the operator knows clients to have seen. */
  readonly seenRevision?: number | undefined;
  /** A new target for the backup of the restored cluster. */
  readonly backup?: string | undefined;
  /** The secret keys to use instead of the folder's. */
  readonly keys?: string | undefined;
  readonly skipsCheck?: boolean;
}

/** Even a member without data would tell the new founders that a cluster exists, after which they never restore. */
async function requireStopped(
  draft: Draft,
  { members, beforeRestore }: Description,
  moved: readonly MemberAddress[],
): Promise<void> {
  // An address that a member leaves may belong to somebody else by now, so an unknown certificate there does not count.
  const left = members.filter(({ name }) => moved.some((each) => each.name === name));
  const kept = members.filter((member) => !left.includes(member));
  const found = await Promise.all([
    namesWith(draft, kept, 'serves', 'waits', 'refused'),
    namesWith(draft, [...left, ...(beforeRestore?.members ?? []), ...moved], 'serves', 'waits'),
  ]);
  const running = [...new Set(found.flat())];
  if (running.length === 0) return;
  const cancel = beforeRestore
    ? ` Stop those that wait for the prepared restore too. To keep the old cluster, run \`${draft.command('restore', '--cancel')}\`.`
    : '';
  throw failure(
    `these members are still running: ${running.join(', ')}`,
    new Hint(
      `a member that still has its data may have writes that the backup lacks. To restore all the same, first run \`${draft.command('stop', ...running)}\`.${cancel}`,
    ),
  );
}

function sourceOf(
  { backup, restore: earlier, beforeRestore }: Description,
  options: RestoreOptions,
): string {
  const from = options.from ?? backup?.target;
  if (from === undefined) throw failure('this cluster has no backup; name one with --from');
  if (beforeRestore && earlier && options.from === undefined && earlier.from !== from) {
    throw failure(
      'an earlier restore is prepared, and it is unknown whether it has happened',
      new Hint(
        `if it has, add --from ${asArgument(from)}. If not, first run this command with only --cancel.`,
      ),
    );
  }
  if (options.skipsCheck === true && options.history === undefined && from === earlier?.from) {
    throw failure(
      'a backup has several histories after a restore, so --skip-check needs --history',
      new Hint(
        `run \`kvutl snapshot list ${asArgument(from)}\` on a machine that can read the backup.`,
      ),
    );
  }
  return from;
}

/** The flags for the members, and what to tell the operator. */
export interface Prepared {
  readonly restore: Restore;
  readonly lines: Report;
}

export const knownRevisionOf = (
  { highestRevision, restore }: Description,
  seen: number = 0,
): number =>
  // A restore without `startRevision` has begun at least at its bump.
  Math.max(highestRevision ?? 0, restore?.startRevision ?? restore?.bumpRevision ?? 0, seen);

const createsRoot = (description: Description): boolean =>
  description.members
    .flatMap((member) => variablesOf(description, member))
    .some(({ name, value }) => name.startsWith('ETCD_INITIAL_ROOT_') && value !== 'false');

/** Adds the bump that leads above every revision that the backups, the folder or the operator know. */
export async function withBump(
  tried: Tried,
  description: Description,
  known: number,
): Promise<Prepared> {
  const { bumpAbove } = await import('@kv/backup');
  const highest = Math.max(tried.highestRevision, known);
  const bumpRevision = bumpAbove(highest, tried.revision);
  const startRevision = tried.revision + bumpRevision;
  const withoutAuth = createsRoot(description)
    ? 'These data have authentication off. The restored cluster turns it on, so give each application its rights with `kvutl cluster issue --prefix`.'
    : 'Warning: these data have authentication off, so every client may read and write all keys.';
  return {
    restore: {
      ...tried.restore,
      bumpRevision,
      startRevision,
      backedUpRevision: tried.highestRevision,
    },
    lines: [
      ...tried.lines,
      `The restored cluster begins at revision ${startRevision}. The highest known one is ${Math.max(highest, tried.revision)}. If clients may have seen one above ${startRevision}, repeat this command with --seen-revision.`,
      ...(tried.hasAuth ? [] : [withoutAuth]),
    ],
  };
}

/** The members compute the bump from the source alone, so they are told one if the folder or the operator knows more. */
async function untried(request: Restore, known: number, isOwnTarget: boolean): Promise<Prepared> {
  const { bumpAbove } = await import('@kv/backup');
  const bumpRevision = isOwnTarget || known === 0 ? undefined : bumpAbove(known, 0);
  return {
    restore: { ...request, bumpRevision },
    lines: [
      'The backup was not checked. A member that cannot restore it exits with the reason.',
      bumpRevision === undefined
        ? 'The members raise the revision above all that the backup has.'
        : `The revision is raised by ${bumpRevision}, to pass the known revision ${known}. Later ones in the backup are not known here; give them with --seen-revision.`,
    ],
  };
}

/** The files that these functions put into the members' folders precede the description, because a command that finishes this one would lack them. */
async function fromBackup(
  draft: Draft,
  description: Description,
  next: Description,
  options: RestoreOptions,
): Promise<Prepared> {
  const from = sourceOf(description, options);
  await checkBackupTarget(from, next.members);
  const [formerTarget, target] = [description.backup?.target, next.backup?.target];
  // Only the restored cluster's own backup keeps the members from repeating the restore after another loss.
  if (target === undefined)
    throw failure('the restored cluster needs a backup of its own; add --backup');
  const keys = options.keys ?? draft.need(BACKUP_KEY_FILE);
  for (const { name } of next.members) draft.put(`${name}/${RESTORE_KEY_FILE}`, keys);
  const request = { from, history: options.history, at: options.at };
  const known = knownRevisionOf(description, options.seenRevision);
  if (options.skipsCheck === true)
    return untried(request, known, from === formerTarget && options.seenRevision === undefined);
  const tried = await draft.ports.tryRestore({
    ...request,
    keys,
    ownIds: await ownIdsOf(description),
    target,
    formerTarget,
    isNamed: options.from !== undefined,
    settings: bucketSettingsOf(draft, description),
  });
  const { restore: flags, lines } = await withBump(tried, next, known);
  const meansNewest = [options.from, options.history, options.at].every(
    (each) => each === undefined,
  );
  return { restore: { ...flags, meansNewest: meansNewest || undefined }, lines };
}

/** Gives each member's folder the snapshot that `trySnapshot` has left. */
export function placeSnapshot(draft: Draft, { members }: Description, tried: Tried): void {
  for (const { name } of members)
    draft.putLarge(`${name}/${tried.restore.snapshot?.name ?? ''}`, STAGED_SNAPSHOT);
  draft.putLarge(STAGED_SNAPSHOT);
}

async function fromSnapshot(
  draft: Draft,
  description: Description,
  next: Description,
  options: RestoreOptions,
): Promise<Prepared> {
  const { from = '', history, at, skipsHashCheck = false } = options;
  const keys = options.keys ?? draft.read(BACKUP_KEY_FILE);
  if (options.skipsCheck === true)
    throw failure(`--skip-check does not apply, because the members get ${from} from here`);
  const tried = await draft.ports.trySnapshot({
    from,
    history,
    at,
    keys,
    skipsHashCheck,
    target: next.backup?.target,
    formerTarget: description.backup?.target,
    settings: bucketSettingsOf(draft, description),
  });
  placeSnapshot(draft, next, tried);
  return withBump(tried, next, knownRevisionOf(description, options.seenRevision));
}

export interface NewFounding {
  /** The description with the founders and the backup's target of the new cluster. */
  readonly next: Description;
  readonly restore: Restore;
  readonly highestRevision: number;
  /** Returns the records with which the cluster of this ID replaces others. A restore has none, because it may be meant as a copy. */
  readonly supersedes?: (etcdId: string) => readonly string[];
}

/** Writes the folder of a cluster that begins with restored data. `restore --cancel` leads back to the one that `present` had. */
export async function writeFounding(
  draft: Draft,
  present: Description,
  { next, supersedes, ...founding }: NewFounding,
): Promise<void> {
  const renews = (folder: string, cert: string): boolean =>
    folder === 'users/root' && hasExpired(draft, cert);
  // The new token gives the cluster a new ID, so it refuses a machine of the old one that comes back.
  const token = `cluster-${draft.ports.newId()}`;
  const etcdId = await etcdIdOf(next.members, token);
  // A recovery that this one replaces may have run on machines that are lost now, so its records stay.
  const records = supersedes && [...(present.supersedes ?? []), ...supersedes(etcdId)];
  render(
    draft,
    {
      ...next,
      ...founding,
      token,
      etcdId,
      joining: undefined,
      moved: undefined,
      predecessors: await withPredecessor(
        withoutRestore(present),
        founding.restore,
        draft.ports.nowMs,
      ),
      supersedes: records ?? next.supersedes,
      beforeRestore: foundingOf(withoutRestore(present)),
    },
    { renews, supersedesCopies: true },
  );
  draft.write();
}

export async function restore(draft: Draft, options: RestoreOptions = {}): Promise<Report> {
  const { newId } = draft.ports;
  const { description: present, isUnknown } = await surveyRestore(draft, options.skipsCheck);
  const description = isUnknown ? present : withoutRestore(present);
  const moved = (options.members ?? []).map((each) => parseMove(each, description.members));
  checkMembers(moved);
  const { without = [] } = options;
  for (const name of [...moved.map((each) => each.name), ...without])
    memberNamed(description, name);
  const founders = description.members.filter(({ name }) => !without.includes(name));
  if (founders.length === 0) throw failure('--without leaves no member');
  const members = founders.map((member) =>
    reborn(
      member,
      moved.find(({ name }) => name === member.name),
      newId(),
    ),
  );
  checkMembers(members);
  const next =
    options.backup === undefined
      ? { ...description, members }
      : await withBackupTarget(draft, { ...description, members }, options.backup);
  await requireStopped(draft, present, moved);
  const prepare = options.isSnapshot === true ? fromSnapshot : fromBackup;
  const prepared = await prepare(draft, description, next, options);
  const { snapshot } = prepared.restore;
  await writeFounding(draft, present, {
    next,
    restore: prepared.restore,
    highestRevision: knownRevisionOf(description, options.seenRevision),
  });
  const sharesTarget = moved.length > 0 && next.backup?.target === description.backup?.target;
  return [
    'The restore is prepared. The members restore once all of them are installed.',
    ...(present.beforeRestore && !isUnknown
      ? [
          'It replaces an earlier one, of which the backup shows no sign. The addresses and flags of that one no longer apply.',
        ]
      : []),
    ...prepared.lines,
    ...members.flatMap((member) => aliasNotes(memberNamed(description, member.name), member)),
    'Make sure that no old member runs or starts again, because the old members could form a second cluster.',
    ...(sharesTarget && next.backup
      ? [
          'If the old cluster is meant to go on, as for staging, do not use a copy of its folder, because the two would share the CA and the backup. See "Clone a cluster" in the manual.',
        ]
      : []),
    snapshot
      ? `Each member's folder now has the data, as ${snapshot.name}. The file is removed from the machine after the restore.`
      : `Each member's folder now has the backup's key, as ${RESTORE_KEY_FILE}. It is removed from the machine after the restore.`,
    ...installSteps(draft, members, '--set-aside-data'),
    `After \`install\`, also run \`${draft.command('restore', '--finish')}\`. To keep the old cluster instead, run this before the restored one has started:`,
    commandOf(draft, 'restore', '--cancel'),
    ...doctorSteps(draft),
    ...(moved.length + without.length > 0
      ? [`Give your applications the new endpoints: ${applicationEndpointsOf(next)}`]
      : []),
  ];
}
