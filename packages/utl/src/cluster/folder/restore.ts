/** `kvutl cluster restore`: prepares the members' folders so that they found the cluster anew from its backup. */
import { failure, Hint } from '../../utility.js';
import { checkBackupTarget, checkMembers, parseMember, type MemberAddress } from './addresses.js';
import { memberNamed, type Description, type Restore } from './description.js';
import type { Draft } from './draft.js';
import { asRoot, BACKUP_KEY_FILE, hasExpired, withBackupTarget } from './keys.js';
import { RESTORE_KEY_FILE } from './member-folder.js';
import { doctorSteps, installSteps, type Report } from './next-steps.js';
import type { Probe } from './ports.js';
import { load, render } from './render.js';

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

async function namesWith(
  draft: Draft,
  members: readonly MemberAddress[],
  ...outcomes: Probe['outcome'][]
): Promise<readonly string[]> {
  const probes = await Promise.all(
    members.map((each) => draft.ports.cluster.probe(asRoot(draft, [each]))),
  );
  return members
    .filter((_, index) => outcomes.some((each) => each === probes[index]?.outcome))
    .map(({ name }) => name);
}

function sourceOf({ backup, restore: earlier }: Description, options: RestoreOptions): string {
  // If the command is repeated, its new target is already the folder's, and is still empty.
  const repeated = options.backup === backup?.target ? earlier?.from : undefined;
  const from = options.from ?? repeated ?? backup?.target;
  if (from === undefined) throw failure('this cluster has no backup; name one with --from');
  if (
    options.skipsCheck === true &&
    options.history === undefined &&
    from === earlier?.from &&
    repeated === undefined
  ) {
    throw failure(
      'a backup has several histories after a restore, so --skip-check needs --history',
      new Hint(`run \`kvutl snapshot list ${from}\` on a machine that can read the backup.`),
    );
  }
  return from;
}

export async function restore(draft: Draft, options: RestoreOptions = {}): Promise<Report> {
  const { newId, tryRestore } = draft.ports;
  const description = load(draft);
  const moved = (options.members ?? []).map(parseMember);
  checkMembers(moved);
  for (const { name } of moved) memberNamed(description, name);
  const members = description.members.map((member) => ({
    ...member,
    ...moved.find(({ name }) => name === member.name),
    dataId: newId(),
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
  // Even a member without data would tell the new founders that a cluster exists, after which they never restore.
  // An address that a member leaves may belong to somebody else by now, so an unknown certificate there does not count.
  const left = description.members.filter(({ name }) => moved.some((each) => each.name === name));
  const kept = description.members.filter((member) => !left.includes(member));
  const running = [
    ...(await namesWith(draft, kept, 'serves', 'waits', 'refused')),
    ...(await namesWith(draft, left, 'serves', 'waits')),
  ];
  if (running.length > 0) {
    throw failure(
      `these members are still running: ${running.join(', ')}`,
      new Hint(
        'a member that still has its data may have writes that the backup lacks. To restore all the same, first stop every member with `kvutl cluster stop`.',
      ),
    );
  }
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
  render(
    draft,
    { ...next, members, joining: undefined, token: `cluster-${newId()}`, restore: checked.restore },
    { renews },
  );
  draft.write();
  return [
    'The restore is prepared. The members restore once all of them are installed.',
    ...checked.lines,
    'Make sure that no old member runs or starts again, because the old members could form a second cluster.',
    `Each member's folder now has the backup's key, as ${RESTORE_KEY_FILE}. It is removed from the machine after the restore.`,
    ...installSteps(draft, members, '--set-aside-data'),
    ...doctorSteps(draft),
    ...(moved.length > 0
      ? [`Give your applications the new endpoints, which are in ${draft.shown('client.env')}.`]
      : []),
  ];
}

/** Removes the copies of the backup's key once the restored cluster serves, so that they are not carried to the machines again. */
export async function dropRestoreKeys(draft: Draft): Promise<void> {
  const { members } = load(draft);
  const paths = members.map(({ name }) => `${name}/${RESTORE_KEY_FILE}`);
  if (paths.every((path) => draft.read(path) === undefined)) return;
  if ((await namesWith(draft, members, 'serves')).length === 0) return;
  for (const path of paths) draft.put(path, undefined);
  draft.write();
}
