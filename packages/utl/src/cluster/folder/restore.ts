/** `kvutl cluster restore`: prepares the members' folders so that they found the cluster anew from its backup. */
import { failure, Hint } from '../../utility.js';
import {
  checkBackupTarget,
  checkMembers,
  parseMember,
  urlsOf,
  type MemberAddress,
} from './addresses.js';
import { foundingOf, memberNamed, type Description, type Restore } from './description.js';
import type { Draft } from './draft.js';
import { asArgument } from './env-file.js';
import { BACKUP_KEY_FILE, hasExpired, withBackupTarget } from './keys.js';
import { RESTORE_KEY_FILE } from './member-folder.js';
import { commandOf, doctorSteps, installSteps, type Report } from './next-steps.js';
import { namesWith, surveyRestore, withoutRestore } from './prepared-restore.js';
import { render } from './render.js';

export interface RestoreOptions extends Pick<Restore, 'history' | 'at'> {
  /** The members that have new addresses, as `NAME=HOST`. */
  readonly members?: readonly string[];
  readonly from?: string | undefined;
  /** A new target for the backup of the restored cluster. */
  readonly backup?: string | undefined;
  /** The secret keys to use instead of the folder's. */
  readonly keys?: string | undefined;
  readonly skipsCheck?: boolean;
}

async function etcdIdOf(members: readonly MemberAddress[], token: string): Promise<string> {
  const { clusterIdOf, foundingMemberId } = await import('@kv/member');
  return clusterIdOf(
    members.map((each) => foundingMemberId([urlsOf(each).peerUrl], token)),
  ).toString(16);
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
      `a member that still has its data may have writes that the backup lacks. To restore all the same, first stop every member with \`kvutl cluster stop\`.${cancel}`,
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

export async function restore(draft: Draft, options: RestoreOptions = {}): Promise<Report> {
  const { newId, tryRestore } = draft.ports;
  const { description: present, isUnknown } = await surveyRestore(draft, options.skipsCheck);
  const description = isUnknown ? present : withoutRestore(present);
  const moved = (options.members ?? []).map(parseMember);
  checkMembers(moved);
  for (const { name } of moved) memberNamed(description, name);
  const members = description.members.map((member) => ({
    ...member,
    ...moved.find(({ name }) => name === member.name),
    dataId: newId(),
    adoptsData: undefined,
  }));
  checkMembers(members);
  const from = sourceOf(description, options);
  await checkBackupTarget(from);
  const formerTarget = description.backup?.target;
  const target = options.backup ?? formerTarget;
  // Only the restored cluster's own backup keeps the members from repeating the restore after another loss.
  if (target === undefined)
    throw failure('the restored cluster needs a backup of its own; add --backup');
  const next = await withBackupTarget(draft, description, target);
  const keys = options.keys ?? draft.need(BACKUP_KEY_FILE);
  await requireStopped(draft, present, moved);
  const request = { from, history: options.history, at: options.at };
  const checked =
    options.skipsCheck === true
      ? {
          restore: request,
          lines: [
            'The backup was not checked. A member that cannot restore it exits with the reason.',
          ],
        }
      : await tryRestore({
          ...request,
          keys,
          target,
          formerTarget,
          settings: description.settings,
        });
  // These copies precede the description, because a command that finishes this one would not know the keys.
  for (const { name } of members) draft.put(`${name}/${RESTORE_KEY_FILE}`, keys);
  const renews = (folder: string, cert: string): boolean =>
    folder === 'users/root' && hasExpired(draft, cert);
  // The new token gives the cluster a new ID, so it refuses a machine of the old one that comes back.
  const token = `cluster-${newId()}`;
  const founding = { members, token, etcdId: await etcdIdOf(members, token), joining: undefined };
  const beforeRestore = foundingOf(withoutRestore(present));
  render(
    draft,
    { ...next, ...founding, restore: checked.restore, beforeRestore },
    { renews, supersedesCopies: true },
  );
  draft.write();
  return [
    'The restore is prepared. The members restore once all of them are installed.',
    ...(present.beforeRestore && !isUnknown
      ? [
          'It replaces an earlier one, of which the backup shows no sign. The addresses and flags of that one no longer apply.',
        ]
      : []),
    ...checked.lines,
    'Make sure that no old member runs or starts again, because the old members could form a second cluster.',
    `Each member's folder now has the backup's key, as ${RESTORE_KEY_FILE}. It is removed from the machine after the restore.`,
    ...installSteps(draft, members, '--set-aside-data'),
    `Then confirm the restore, which deletes ${RESTORE_KEY_FILE} here. To keep the old cluster, give --cancel instead, before the restored cluster has started.`,
    commandOf(draft, 'restore', '--finish'),
    ...doctorSteps(draft),
    ...(moved.length > 0
      ? [`Give your applications the new endpoints, which are in ${draft.shown('client.env')}.`]
      : []),
  ];
}
