/** `kvutl cluster restore`: prepares the members' folders so that they found the cluster anew from a backup, a snapshot or another cluster. */
import { failure, Hint } from '../../utility.js';
import {
  checkBackupTarget,
  checkMembers,
  parseMove,
  type MemberAddress,
} from '../model/addresses.js';
import type { HistoryCopy } from '../model/copies.js';
import { memberNamed, reborn, type Description, type Restore } from '../model/description.js';
import { asArgument } from '../model/env-file.js';
import { RESTORE_KEY_FILE } from '../model/member-folder.js';
import { isYes, type Operator } from '../model/operator.js';
import { applicationEndpointsOf } from '../model/small-member.js';
import { ownIdsOf } from './check.js';
import type { Draft } from './draft.js';
import { BACKUP_KEY_FILE, withBackupTarget } from './keys.js';
import { bucketSettingsOf } from './member-settings.js';
import { draftNewHistory, foundedIdOf, type Remains, type Untried } from './new-history.js';
import { aliasNotes, commandOf, doctorSteps, installSteps, type Report } from './next-steps.js';
import type { Tried } from './ports.js';
import { namesWith, surveyRestore, withoutRestore } from './prepared-restore.js';

/** What the machines and the backup show of the cluster that the folder describes. */
export interface OldCluster {
  /** `history` is the one that is restored, if the source is a continuous backup. */
  readonly remainsFor: (history: string | undefined) => Remains;
  /** The histories that a machine or the workstation has listed in this target. */
  readonly historiesIn: (target: string) => readonly HistoryCopy[];
  /** Whether a machine or the backup shows that it has run. */
  readonly wasSeen: boolean;
  readonly running: readonly string[];
  /** One clause for each member whose machine was not found. */
  readonly unreached: readonly string[];
}

export interface Surroundings {
  /** Changes nothing. `next` has the new addresses and the new target. */
  readonly examine: (present: Description, next: Description) => Promise<OldCluster>;
  readonly operator: Operator;
}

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
  refuseRunning(draft, found.flat(), beforeRestore !== undefined);
}

function refuseRunning(draft: Draft, names: readonly string[], isPrepared: boolean): void {
  const running = [...new Set(names)];
  if (running.length === 0) return;
  const cancel = isPrepared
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
  return from;
}

/** A member never chooses among histories. It would refuse only at its start, after its data have been set aside. */
function requireHistory(
  { from, history }: Restore,
  { restore: earlier, backup }: Description,
  old: OldCluster,
): void {
  const histories = old.historiesIn(from);
  if (history === undefined && histories.length === 0 && from === earlier?.from) {
    throw failure(
      'a backup has several histories after a restore, so --skip-check needs --history',
      new Hint(
        `run \`kvutl snapshot list ${asArgument(from)}\` on a machine that can read the backup.`,
      ),
    );
  }
  const named = histories.find(({ id }) => id === history);
  const later =
    named &&
    histories.find(({ parent, timeMs }) => parent?.id === named.id || timeMs > named.timeMs);
  if (later !== undefined && backup?.target === from) {
    throw failure(
      `the members would refuse the history ${history ?? ''}, because ${from} shows that the history ${later.id} has run in its place`,
      new Hint(
        'name that one with --history. To give up its writes, add --backup with an empty folder or prefix.',
      ),
    );
  }
  if (history !== undefined || histories.length <= 1) return;
  const lines = histories.map(
    ({ id, etcdId, last, timeMs }) =>
      `  ${id} of cluster ${etcdId}: up to revision ${last.revision}, last written at ${new Date(timeMs).toISOString()}`,
  );
  throw failure(
    [`${from} has several histories, so --skip-check needs --history:`, ...lines].join('\n'),
    new Hint(
      'name one with --history. An older history also needs --backup with an empty folder or prefix.',
    ),
  );
}

/** The key in the members' folders precedes the description, because a command that finishes this one would lack it. */
async function fromBackup(
  draft: Draft,
  description: Description,
  next: Description,
  options: RestoreOptions,
): Promise<Tried | Untried> {
  const from = sourceOf(description, options);
  await checkBackupTarget(from, next.members);
  const [formerTarget, target] = [description.backup?.target, next.backup?.target];
  // Only the restored cluster's own backup keeps the members from repeating the restore after another loss.
  if (target === undefined)
    throw failure('the restored cluster needs a backup of its own; add --backup');
  const keys = options.keys ?? draft.need(BACKUP_KEY_FILE);
  for (const { name } of next.members) draft.put(`${name}/${RESTORE_KEY_FILE}`, keys);
  const request = { from, history: options.history, at: options.at };
  if (options.skipsCheck === true) return { request, isOwnTarget: from === formerTarget };
  const tried = await draft.ports.tryRestore({
    ...request,
    keys,
    ownIds: await ownIdsOf(description),
    target,
    formerTarget,
    isNamed: options.from !== undefined,
    settings: bucketSettingsOf(draft, description),
  });
  const meansNewest = [options.from, options.history, options.at].every(
    (each) => each === undefined,
  );
  return { ...tried, restore: { ...tried.restore, meansNewest: meansNewest || undefined } };
}

function fromSnapshot(
  draft: Draft,
  description: Description,
  next: Description,
  options: RestoreOptions,
): Promise<Tried> {
  const { from = '', history, at, skipsHashCheck = false } = options;
  const keys = options.keys ?? draft.read(BACKUP_KEY_FILE);
  if (options.skipsCheck === true)
    throw failure(`--skip-check does not apply, because the members get ${from} from here`);
  return draft.ports.trySnapshot({
    from,
    history,
    at,
    keys,
    skipsHashCheck,
    target: next.backup?.target,
    formerTarget: description.backup?.target,
    settings: bucketSettingsOf(draft, description),
  });
}

/**
 * A restore supersedes the cluster whose folder and backup target it keeps. With a target of its own, it may be a copy that runs beside the
 * original. A folder whose cluster is not known to have run, such as that of a new clone, has nothing to supersede.
 */
async function supersededBy(
  next: Description,
  present: Description,
  remains: Remains,
  hasRun: boolean,
): Promise<string[]> {
  const keeps = ({ backup }: Description): boolean => backup?.target === next.backup?.target;
  const old = withoutRestore(present);
  const ofOld = hasRun && keeps(old) ? [await foundedIdOf(old), ...remains.clusterIds] : [];
  // `next` still has the token of a prepared restore only if that restore may have happened.
  const mayHaveRun = next.token !== old.token && keeps(present);
  return [...new Set([...ofOld, ...(mayHaveRun ? [await foundedIdOf(present)] : [])])];
}

const SUPERSEDES =
  'This restore supersedes the old cluster: once the restored one serves, each old member stops when it reaches the backup or a new member.';

/** The folder may be a copy for a drill, in a network from which the original cannot be seen. The two would still share the target. */
function requireConsent({ unreached }: OldCluster, { hasAgreed, ask }: Operator): void {
  if (unreached.length === 0 || hasAgreed) return;
  const facts = [
    'this restore would supersede the old cluster, which may still serve. These members were not found:',
    ...unreached.map((each) => `  ${each.replaceAll('\n', '\n    ')}`),
  ].join('\n');
  const drill =
    'for a drill or a copy, add --backup with an empty folder or prefix, which never stops the original.';
  if (ask === undefined) {
    throw failure(
      `nothing was changed, because ${facts}`,
      new Hint(`${drill} To replace the old cluster and stop its members, add --yes.`),
    );
  }
  if (!isYes(ask(`Warning: ${facts}\nHint: ${drill}\nStop the old cluster for good? [y/N] `)))
    throw failure('nothing was changed');
}

export async function restore(
  draft: Draft,
  options: RestoreOptions,
  { examine, operator }: Surroundings,
): Promise<Report> {
  const { newId } = draft.ports;
  const { description: present, isUnknown } = await surveyRestore(draft, options.skipsCheck);
  const description = isUnknown ? present : withoutRestore(present);
  const moved = (options.members ?? []).map((each) => parseMove(each, description.members));
  checkMembers(moved);
  const { without = [] } = options;
  // A repeated command names the members again that the prepared restore has left out.
  const isLeftOut = (name: string): boolean =>
    present.beforeRestore?.members.some((each) => each.name === name) === true;
  for (const name of [
    ...moved.map((each) => each.name),
    ...without.filter((each) => !isLeftOut(each)),
  ])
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
  const source = await prepare(draft, description, next, options);
  const { snapshot, history } = 'request' in source ? source.request : source.restore;
  const old = await examine(present, next);
  if ('request' in source) requireHistory(source.request, next, old);
  const remains = old.remainsFor(history);
  const hasRun =
    old.wasSeen || options.from === undefined || withoutRestore(present).etcdId !== undefined;
  const superseded = await supersededBy(next, present, remains, hasRun);
  if (superseded.length > 0) refuseRunning(draft, old.running, present.beforeRestore !== undefined);
  const { seenRevision } = options;
  const { lines, advice } = await draftNewHistory(draft, present, {
    next,
    source,
    remains,
    seenRevision,
    superseded,
  });
  if (superseded.length > 0) requireConsent(old, operator);
  draft.write();
  const beside =
    'The old cluster is not superseded, because this one has its own target. Unless it is a copy, make sure that no old member starts again, or clients could write to two clusters.';
  return [
    'The restore is prepared. The members restore once all of them are installed.',
    ...(superseded.length > 0 ? [SUPERSEDES] : hasRun ? [beside] : []),
    ...(present.beforeRestore && !isUnknown
      ? [
          'It replaces an earlier one, of which the backup shows no sign. The addresses and flags of that one no longer apply.',
        ]
      : []),
    ...lines,
    ...advice,
    ...members.flatMap((member) => aliasNotes(memberNamed(description, member.name), member)),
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
