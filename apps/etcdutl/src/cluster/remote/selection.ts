/**
 * Reads which members a command means. The usual form is `DIR [MEMBER]...`. The folders of members, such as `DIR/m1`, name the same members,
 * and are the only form on a machine that has just a copy of its own member's folder.
 */
import { basename, dirname, join } from 'node:path';
import { followLinks } from '@kv/mvcc/offline';
import { failure } from '../../utility.js';
import { isClusterFolder } from '../folder/disk.js';
import { readDescription } from '../folder/open.js';
import { readManifestIn } from '../machine/member-copy.js';
import { manifestIn } from './open-hosts.js';

export interface Selection {
  /** The folder that has the members' folders. Unless those are copies, it is the cluster's. */
  readonly dir: string;
  /** Undefined means the whole cluster. */
  readonly names: readonly string[] | undefined;
}

/** A removed member keeps its folder, so that it can still be stopped and uninstalled. */
function requireKnown(dir: string, name: string): void {
  if (basename(name) === name && readManifestIn(join(dir, name))?.name === name) return;
  const names = readDescription(dir)?.members.map((each) => each.name) ?? [];
  if (names.includes(name)) return;
  throw failure(
    `the cluster has no member ${JSON.stringify(name)}; its members are ${names.join(', ')}`,
  );
}

/** Returns undefined unless the arguments have the form `DIR [MEMBER]...`. */
export function selectionInFolder([dir = '', ...names]: readonly string[]): Selection | undefined {
  if (!isClusterFolder(dir)) {
    const late = names.find(isClusterFolder);
    if (late === undefined) return undefined;
    throw failure(`name the cluster's folder ${late} first, and then its members`);
  }
  for (const name of names) requireKnown(dir, name);
  return { dir, names: names.length > 0 ? [...new Set(names)] : undefined };
}

/** A link to a member's folder leads to its cluster's. */
function locate(folder: string): { dir: string; name: string } {
  manifestIn(folder);
  const path = isClusterFolder(dirname(folder)) ? folder : followLinks(folder);
  return { dir: dirname(path), name: basename(path) };
}

/** Takes either form, and returns one selection for each cluster. */
export function selectionsOf(args: readonly string[]): Selection[] {
  const selection = selectionInFolder(args);
  if (selection !== undefined) return [selection];
  const members = args.map(locate);
  return [...new Set(members.map(({ dir }) => dir))].map((dir) => ({
    dir,
    names: [...new Set(members.filter((each) => each.dir === dir).map(({ name }) => name))],
  }));
}

/** For a command that needs the cluster's folder. Its caller reports a first argument that is no folder of either kind. */
export function oneSelectionOf(args: readonly string[]): Selection {
  const [first = ''] = args;
  if (!isClusterFolder(first) && readManifestIn(first) === undefined)
    return { dir: first, names: undefined };
  const [selection, ...others] = selectionsOf(args);
  if (selection === undefined || others.length > 0)
    throw failure('name the members of one cluster');
  return selection;
}

/** Whether the folder is that of a member, and lies in its cluster's folder. */
export const isInClusterFolder = (folder: string): boolean =>
  readManifestIn(folder) !== undefined && isClusterFolder(locate(folder).dir);

/** Returns the folders of the selected members. */
export const memberFoldersOf = ({ dir, names }: Selection): string[] =>
  (names ?? readDescription(dir)?.members.map(({ name }) => name) ?? []).map((name) =>
    join(dir, name),
  );
