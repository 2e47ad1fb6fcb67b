/** Decides whether a command acts on this machine itself, or observes the cluster first and then reaches each member's machine. */
import { dirname } from 'node:path';
import { followLinks } from '@kv/mvcc/offline';
import type { Utility } from '../../utility.js';
import { foldersOf } from '../machine/actions.js';
import { isOwnHost } from '../machine/addresses.js';
import { isPracticeCluster } from '../machine/laptop/machines.js';
import { isInstalledHere } from '../machine/server/server.js';
import { hostOf } from '../model/addresses.js';
import { manifestIn } from './open-hosts.js';
import { isInClusterFolder, memberFoldersOf, selectionInFolder } from './selection.js';

const hasFlag = ({ flags }: Utility, name: string): boolean =>
  flags.find(name) !== undefined && flags.bool(name);

async function belongsHere(folder: string): Promise<boolean> {
  const manifest = manifestIn(folder);
  if (isInstalledHere(manifest)) return true;
  return isOwnHost(hostOf(new URL(manifest.clientUrl))).catch(() => false);
}

/**
 * Returns the arguments for the command of this machine, or undefined if the command has to reach the members' machines. The practice
 * cluster has all its machines here.
 */
export async function localArgumentsOf(utility: Utility): Promise<readonly string[] | undefined> {
  const { args, flags } = utility;
  if (flags.find('host') !== undefined && flags.isSet('host')) return undefined;
  const selection = selectionInFolder(args);
  if (selection !== undefined && selection.names === undefined) return undefined;
  const folders = selection ? memberFoldersOf(selection) : foldersOf(utility);
  if (folders.some((each) => isPracticeCluster(dirname(followLinks(each))))) return folders;
  if (hasFlag(utility, 'ssh')) return undefined;
  if (hasFlag(utility, 'foreground')) return folders;
  if (selection !== undefined) return undefined;
  // A bare name and a copy of a member's folder mean the member of this machine. So does a folder with this machine's address.
  if (!folders.every(isInClusterFolder)) return folders;
  return (await Promise.all(folders.map(belongsHere))).includes(false) ? undefined : folders;
}
