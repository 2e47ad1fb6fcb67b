/** Reads the command lines of `apply` and `adopt`, and connects them to the machines. */
import { ExitCode } from '@kv/ctl';
import { toText } from '@kv/ctl/grammar';
import { failure, type UtilityCommand } from '../../utility.js';
import { backupKeyWarnings, exposureWarnings } from '../folder/check.js';
import { withFolder, openFolder } from '../folder/open.js';
import { descriptionOf } from '../folder/render.js';
import { sshLoginOf, sshOptionsOf } from '../folder/ssh-login.js';
import { printer, waitMsOf, consentOf } from '../machine/actions.js';
import { withSshUser } from '../model/description.js';
import { adoptCluster } from './adopt.js';
import type { Found } from './adopted-member.js';
import { applyFolder } from './apply.js';
import { describeAt } from './describe-at.js';
import { Hosts } from './observe.js';
import { hostsOf } from './open-hosts.js';
import { oneSelectionOf } from './selection.js';

export const apply: UtilityCommand = async (utility) => {
  const { flags } = utility;
  const { dir, names = [] } = oneSelectionOf(utility.args);
  const sshOptions = sshOptionsOf(flags, descriptionOf(openFolder(dir)).ssh);
  const archive = flags.isSet('archive') ? toText(flags.string('archive')) : undefined;
  await using hosts = new Hosts(await hostsOf(dir, { sshOptions, archive }));
  const options = { consent: consentOf(utility), waitMs: waitMsOf(utility), hosts };
  const print = printer(utility);
  const report = await withFolder(dir, async (draft) => [
    ...(await applyFolder(draft, { ...options, names, isDryRun: flags.bool('dry-run'), print })),
    ...(await backupKeyWarnings(draft)),
    ...exposureWarnings(draft),
  ]);
  for (const line of report) print(line);
  return ExitCode.success;
};

export const adopt: UtilityCommand = async (utility) => {
  const [dir = '', ...destinations] = utility.args;
  const wrong = destinations.find((each) => !/^\w[\w.:@%-]*$/.test(each));
  if (wrong !== undefined)
    throw failure(`${JSON.stringify(wrong)} is no destination for ssh; write HOST or USER@HOST`);
  const ssh = sshLoginOf(utility.flags);
  const describe = async (destination: string): Promise<Found> => ({
    ...(await describeAt(withSshUser({ ssh }, destination), sshOptionsOf(utility.flags, ssh))),
    destination,
  });
  const report = await withFolder(dir, (draft) => adoptCluster(draft, destinations, describe, ssh));
  for (const line of report) printer(utility)(line);
  return ExitCode.success;
};
