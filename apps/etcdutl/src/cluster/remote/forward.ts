/** Reads the command lines of `start`, `stop`, `wipe`, `uninstall` and `restart` on the workstation. */
import { join } from 'node:path';
import { ExitCode } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { toText } from '@kv/ctl/grammar';
import { failure, type Utility, type UtilityCommand } from '../../utility.js';
import { isClusterFolder } from '../folder/disk.js';
import { observeDirectly, requireAccepted, requireObservable } from '../folder/observe.js';
import { openFolder, withFolder } from '../folder/open.js';
import { descriptionOf } from '../folder/render.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import {
  foldersOf,
  printer,
  requireNotRemoved,
  startActionOf,
  waitMsOf,
} from '../machine/actions.js';
import { isPracticeCluster, machinesFolder } from '../machine/laptop/machines.js';
import { announceOutage } from '../machine/outage.js';
import { endSupervisor } from '../machine/supervisor/control.js';
import { withSshUser } from '../model/description.js';
import { asArgument } from '../model/env-file.js';
import { formerMachineRefusal } from '../plan/operations.js';
import { outageAmong } from '../plan/quorum.js';
import { Hosts, sightMachine } from './observe.js';
import { hostsOf, manifestIn } from './open-hosts.js';
import { actOnEach, isRecovery, operate, type Operation } from './operate.js';
import { memberFoldersOf, oneSelectionOf, selectionsOf } from './selection.js';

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

/** After a cluster's folder, a bare name is a member of that cluster, and never one of `KVCTL_CLUSTER_DIR`. */
const argumentsOf = (utility: Utility): readonly string[] =>
  isClusterFolder(utility.args[0] ?? '') ? utility.args : foldersOf(utility);

/** Runs a command for which `localArgumentsOf` has found that it must reach the members' machines. */
export async function forward(verb: Verb, utility: Utility): Promise<void> {
  const { flags } = utility;
  const action = operationOf(verb, utility);
  const selections = selectionsOf(argumentsOf(utility));
  const hasHost = verb === 'uninstall' && flags.isSet('host');
  if (verb === 'start' && flags.bool('foreground'))
    throw failure("--foreground takes this machine's member, and no --ssh");
  const isOneMember = selections.length === 1 && selections[0]?.names?.length === 1;
  if ((isRecovery(action) || hasHost) && !isOneMember)
    throw failure(`--${hasHost ? 'host' : 'force-new-cluster'} takes one member, such as DIR m1`);
  if (verb === 'start')
    requireNotRemoved(selections.filter(({ names }) => names).flatMap(memberFoldersOf));
  for (const { dir, names } of selections) {
    if (names === undefined) await onWholeCluster(utility, dir, action);
    else if (hasHost) await clearFormerMachine(utility, dir, names[0] ?? '');
    else if (isUsable(utility, dir, action)) await inFolder(utility, dir, action, names);
    else await withoutFolder(utility, dir, action, names);
  }
}

async function onWholeCluster(utility: Utility, dir: string, action: Operation): Promise<void> {
  if (action.type === 'wipe')
    throw failure(`wipe takes members, such as ${asArgument(dir)} m1, and no whole cluster`);
  if (action.type === 'stop' && action.isMaintenance !== true && isPracticeCluster(dir)) {
    await endSupervisor(machinesFolder(dir));
    printer(utility)('The cluster has stopped.');
  } else await inFolder(utility, dir, action, undefined);
}

export const restart: UtilityCommand = async (utility) => {
  const { dir, names } = oneSelectionOf(argumentsOf(utility));
  await inFolder(utility, dir, { type: 'restart', waitMs: waitMsOf(utility) }, names);
  return ExitCode.success;
};
