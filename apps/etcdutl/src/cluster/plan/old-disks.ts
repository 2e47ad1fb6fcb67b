/** Decides which disks may have writes that the cluster lacks, and words what their comparison has found. */
import type { Description, ListedMember } from '../model/description.js';
import { asArgument } from '../model/env-file.js';
import type { InstalledReport, StoreReport } from '../model/machine-report.js';
import type { Finding } from './status.js';

/** A machine of release 0.8.0 does not list its stores, so only its data directory is known to exist. */
export type OldStore = Partial<StoreReport>;

export interface OldDisk {
  readonly member: ListedMember;
  /** Whether the folder no longer has the member at this machine. */
  readonly isFormer: boolean;
  readonly store: OldStore;
}

const isSameMachine = (a: ListedMember, b: ListedMember): boolean =>
  a.host === b.host && (a.name === b.name || a.port === b.port);

/** Returns the members that a restore or a recovery since `sinceMs` has left behind, newest first. */
export function formerMembersOf(
  { members, predecessors = [] }: Description,
  sinceMs: number = 0,
): ListedMember[] {
  const all = predecessors
    .filter(({ timeMs }) => timeMs >= sinceMs)
    .toReversed()
    .flatMap((each) => each.members);
  return all.filter(
    (each, at) => ![...members, ...all.slice(0, at)].some((other) => isSameMachine(each, other)),
  );
}

/**
 * A store counts if its member has found that it is superseded or conflicting, or would find that at its next start. The data that a
 * recovery or a restore has set aside do not, because that command has seen them.
 */
export function oldStoresOf(
  { id, members, predecessors = [] }: Description,
  report: InstalledReport | undefined,
): readonly OldStore[] {
  if (report?.clusterId !== id) return [];
  const hasItsData = ({ dataId }: ListedMember): boolean => dataId === report.dataId;
  const isReplaced =
    members.some((each) => hasItsData(each) && each.isEvicted === true) ||
    predecessors.some((each) => each.members.some(hasItsData));
  if (report.stores === undefined) return isReplaced && report.hasData ? [{}] : [];
  return report.stores.filter(
    ({ mark, isSetAside }) => mark !== undefined || (isReplaced && !isSetAside),
  );
}

/** A former member goes on serving if it reaches neither the backup's target nor a new member, or if a restore has not superseded it. */
export function forkFinding(
  { id, predecessors = [] }: Description,
  { name, host }: ListedMember,
  report: InstalledReport | undefined,
): Finding | undefined {
  if (report?.clusterId !== id || report.condition?.state !== 'ready') return undefined;
  const isFormer = predecessors.some(({ members }) =>
    members.some(({ dataId }) => dataId === report.dataId),
  );
  if (!isFormer) return undefined;
  return {
    code: 'split',
    member: name,
    text: `the cluster has forked: the former ${name} on ${host} still serves the cluster from before a restore or a recovery, and both accept writes`,
    remedy: `Unless this cluster is meant as a copy, run \`kvutl cluster stop ${name} --maintenance\` on that machine at once.`,
  };
}

/** The arguments of `kvctl salvage` that name exactly this disk. */
export const argumentsFor = ({ member, isFormer, store }: OldDisk): string =>
  [
    '--member',
    isFormer ? `${member.name}=${member.host}` : member.name,
    ...(store.isSetAside === true ? [store.folder ?? ''] : []),
  ]
    .map(asArgument)
    .join(' ');

/** How many keys the disk has lost writes of, or why that is not known. */
export type Loss =
  | { readonly keys: number; readonly wasSalvaged?: boolean }
  | { readonly doubt: string };

export function lostWritesFinding(dir: string, disk: OldDisk, loss: Loss): Finding {
  const { member, isFormer, store } = disk;
  const owner = isFormer ? `the former ${member.name} on ${member.host}` : member.name;
  const subject = `the ${store.isSetAside === true ? 'set-aside ' : ''}data of ${owner}`;
  const text =
    'keys' in loss
      ? `${subject} have writes to ${loss.keys} ${loss.keys === 1 ? 'key' : 'keys'} that the cluster lacks`
      : `${subject} may have writes that the cluster lacks: ${loss.doubt}`;
  const command = `kvctl --cluster-dir=${asArgument(dir)} salvage ${argumentsFor(disk)}`;
  const place = store.folder ?? 'the data directory';
  const remedy =
    'keys' in loss && loss.wasSalvaged === true
      ? `A salvage seems to have run, so clients may have changed or deleted these keys since. \`${command} --dry-run\` shows them. If you have what you need, delete ${place} on that machine.`
      : `\`${command}\` shows them, and writes them back. Keep ${place} on that machine until you have what you need.`;
  return { code: 'lost-writes', member: member.name, text, remedy };
}
