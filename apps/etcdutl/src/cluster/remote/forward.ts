/** Reads the command lines of `start`, `stop`, `wipe`, `uninstall` and `restart` on the workstation. */
import { basename, dirname, join } from 'node:path';
import { ExitCode } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { toText } from '@kv/ctl/grammar';
import { followLinks } from '@kv/mvcc/offline';
import { failure, type Utility, type UtilityCommand } from '../../utility.js';
import { isClusterFolder } from '../folder/disk.js';
import { observeDirectly, requireAccepted, requireObservable } from '../folder/observe.js';
import { openFolder, withFolder } from '../folder/open.js';
import { descriptionOf } from '../folder/render.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import { foldersOf, printer, startActionOf, waitMsOf } from '../machine/actions.js';
import { isPracticeCluster } from '../machine/laptop/machines.js';
import { announceOutage } from '../machine/outage.js';
import { withSshUser } from '../model/description.js';
import { formerMachineRefusal } from '../plan/operations.js';
import { outageAmong } from '../plan/quorum.js';
import { Hosts, sightMachine } from './observe.js';
import { hostsOf, manifestIn } from './open-hosts.js';
import { actOnEach, isRecovery, operate, type Operation } from './operate.js';

export type Verb = 'start' | 'stop' | 'wipe' | 'uninstall';

function operationOf(verb: Verb, utility: Utility): Operation {
  const { flags } = utility;
  switch (verb) {
    case 'start':
      return startActionOf(utility);
    case 'stop':
      return { type: verb, isMaintenance: flags.bool('maintenance') };
    case 'wipe':
      return { type: verb, setsAside: flags.bool('set-aside-data') };
    case 'uninstall':
      return { type: verb };
  }
}

/** Without `names`, it acts on the whole cluster. */
async function inFolder(
  utility: Utility,
  dir: string,
  action: Operation,
  names: readonly string[] | undefined,
): Promise<void> {
  const { flags } = utility;
  const sshOptions = sshOptionsOf(flags, descriptionOf(openFolder(dir)).ssh);
  await using hosts = new Hosts(await hostsOf(dir, { sshOptions }));
  const options = {
    action,
    names,
    allowsFork: isRecovery(action) && flags.bool('allow-fork'),
    hosts,
    print: printer(utility),
    announce: (outage: string) => {
      announceOutage(utility, outage);
    },
  };
  // Only a forced recovery writes to the folder. The others must work while a long `apply` holds its lock.
  if (isRecovery(action)) await withFolder(dir, (draft) => operate(draft, options).then(() => []));
  else await operate(openFolder(dir), options);
}

/** A member's folder that was copied out of the cluster's has no credentials of root, so only that member's machine can look at the others. */
async function withoutFolder(
  utility: Utility,
  dir: string,
  action: Operation,
  names: readonly string[],
): Promise<void> {
  const sshOptions = sshOptionsOf(utility.flags, undefined);
  await using hosts = new Hosts(await hostsOf(dir, { sshOptions }));
  if (isRecovery(action)) {
    const warning = `Warning: ${dir} is not the cluster's folder, so only the survivor's machine looks for members that still run.`;
    printer(utility, 'stderr')(warning);
  } else if (action.type === 'stop' || action.type === 'wipe') {
    const machine = await sightMachine(hosts.of(names[0] ?? ''));
    const stops = names.map((name) => manifestIn(join(dir, name)).name);
    const voters = machine.state === 'seen' ? machine.report.member?.voters : undefined;
    const outage = outageAmong(voters ?? [], stops);
    if (outage !== undefined) announceOutage(utility, outage);
  }
  await actOnEach(names, { action, hosts, print: printer(utility) });
}

/** A damaged folder must not keep a member from being stopped. */
function isUsable(utility: Utility, dir: string, action: Operation): boolean {
  if (!isClusterFolder(dir)) return false;
  try {
    requireObservable(openFolder(dir));
    return true;
  } catch (error) {
    if (action.type !== 'stop' || !(error instanceof ExitError)) throw error;
    printer(utility, 'stderr')(`Warning: ${error.message}.`);
    return false;
  }
}

/** The old member does not learn that it was replaced, so it still runs, and is stopped first. */
async function clearFormerMachine(utility: Utility, dir: string, name: string): Promise<void> {
  const given = toText(utility.flags.string('host'));
  if (!/^\w[\w.:@%-]*$/.test(given))
    throw failure(`${JSON.stringify(given)} is no destination for ssh; write HOST or USER@HOST`);
  const draft = openFolder(dir);
  const description = descriptionOf(draft);
  const hostOf = await hostsOf(dir, { sshOptions: sshOptionsOf(utility.flags, description.ssh) });
  await using hosts = new Hosts(() => hostOf(name, withSshUser(description, given)));
  const [observation, machine] = await Promise.all([
    observeDirectly(draft, description),
    sightMachine(hosts.of(name)),
  ]);
  if (machine.state === 'failed') throw failure(machine.reason);
  const occupant = machine.state === 'seen' ? machine.report.member : undefined;
  const options = { hosts, print: printer(utility) };
  if (occupant !== undefined) {
    requireAccepted(formerMachineRefusal(observation, occupant, given));
    await actOnEach([name], { ...options, action: { type: 'stop' } });
  }
  await actOnEach([name], { ...options, action: { type: 'uninstall' } });
}

/** Returns the cluster's folder and the member's name in it. A link to a member's folder leads to its cluster's. */
function locate(folder: string): { dir: string; name: string } {
  manifestIn(folder);
  const path = isClusterFolder(dirname(folder)) ? folder : followLinks(folder);
  return { dir: dirname(path), name: basename(path) };
}

/** Runs a command that has `--ssh`, or a whole cluster's folder. The practice cluster has its machines here, so `local` serves its members. */
export async function forward(
  verb: Verb,
  utility: Utility,
  local: (utility: Utility) => Promise<void>,
): Promise<void> {
  const { flags } = utility;
  const folders = foldersOf(utility);
  const [first = ''] = folders;
  const action = operationOf(verb, utility);
  const isWhole = folders.some(isClusterFolder);
  const hasHost = verb === 'uninstall' && flags.isSet('host');
  const endsPractice =
    action.type === 'stop' && action.isMaintenance !== true && isPracticeCluster(first);
  if (
    !hasHost &&
    (endsPractice || folders.some((each) => isPracticeCluster(dirname(followLinks(each)))))
  )
    return local(utility);
  if (verb === 'start' && flags.bool('foreground')) throw failure('--ssh takes no --foreground');
  if ((isRecovery(action) || hasHost) && (isWhole || folders.length > 1))
    throw failure(`--${hasHost ? 'host' : 'force-new-cluster'} takes one member, such as DIR/m1`);
  if (isWhole) {
    if (verb === 'wipe')
      throw failure(`wipe takes members, such as ${join(first, 'm1')}, and no whole cluster`);
    if (folders.length > 1) {
      const example = join(folders.find(isClusterFolder) ?? first, 'm1');
      throw failure(
        `name either a cluster's folder alone, or the folders of members, as in "kvutl cluster ${verb} ${example} --ssh"`,
      );
    }
    return inFolder(utility, first, action, undefined);
  }
  const members = folders.map(locate);
  for (const dir of new Set(members.map((each) => each.dir))) {
    const names = members.filter((each) => each.dir === dir).map(({ name }) => name);
    if (hasHost) await clearFormerMachine(utility, dir, names[0] ?? '');
    else if (isUsable(utility, dir, action)) await inFolder(utility, dir, action, names);
    else await withoutFolder(utility, dir, action, names);
  }
}

/** It takes `DIR m1` like `apply`, and `DIR/m1` like `stop`. */
export const restart: UtilityCommand = async (utility) => {
  const { args } = utility;
  const [first = '', ...rest] = args;
  const members =
    !isClusterFolder(first) && isClusterFolder(dirname(first)) ? args.map(locate) : [];
  const dir = members[0]?.dir ?? first;
  if (members.some((each) => each.dir !== dir)) throw failure('name the members of one cluster');
  const names = members.length > 0 ? members.map(({ name }) => name) : rest;
  const action = { type: 'restart', waitMs: waitMsOf(utility) } as const;
  await inFolder(utility, dir, action, names.length > 0 ? [...new Set(names)] : undefined);
  return ExitCode.success;
};
