/** `kvutl cluster status`. It changes nothing, not even in the folder, so it also works beside another command. */
import { ExitCode } from '@kv/ctl';
import { failure, type UtilityCommand } from '../../utility.js';
import type { Draft } from '../folder/draft.js';
import { observeDirectly } from '../folder/observe.js';
import { openFolder } from '../folder/open.js';
import { descriptionOf } from '../folder/render.js';
import { sshOptionsOf } from '../folder/ssh-login.js';
import { printer } from '../machine/actions.js';
import { isPracticeCluster, machinesFolder } from '../machine/laptop/machines.js';
import { isSupervised } from '../machine/supervisor/control.js';
import { memberNamed } from '../model/description.js';
import type { Observation } from '../model/observation.js';
import { verdictOf } from '../plan/standing.js';
import { describeStatus, statusOf, type Status } from '../plan/status.js';
import { lostWriteFindings } from './lost-writes.js';
import { Hosts, observe } from './observe.js';
import { hostsOf } from './open-hosts.js';
import { oneSelectionOf } from './selection.js';

const CONNECT_SECONDS = 5;
const REQUEST_MS = 3000;
const REPORT_MS = 9000;

/** A member that serves others may only have been too busy for the first request, which must not look like a firewall. */
async function withSecondLook(draft: Draft, observation: Observation): Promise<Observation> {
  const doubted = observation.members
    .filter((each) => each.direct.state !== 'responds' && each.machine.state === 'seen')
    .filter((each) => verdictOf(observation, each).state === 'serving')
    .map(({ name }) => name);
  if (doubted.length === 0) return observation;
  const description = descriptionOf(draft);
  const asked = description.members.filter(({ name }) => doubted.includes(name));
  const again = await observeDirectly(draft, { ...description, members: asked });
  const members = observation.members.map((member) => ({
    ...member,
    direct: again.members.find(({ name }) => name === member.name)?.direct ?? member.direct,
  }));
  return { ...observation, members };
}

/** The state of a member depends on what the others see, so all are observed even if only some are shown. */
function narrowed(whole: Status, names: readonly string[] | undefined): Status {
  const isShown = (name: string | null): boolean =>
    name === null || (names?.includes(name) ?? true);
  return {
    ...whole,
    members: whole.members.filter(({ name }) => isShown(name)),
    problems: whole.problems.filter(({ member }) => isShown(member)),
  };
}

export const status: UtilityCommand = async (utility) => {
  const { args, flags, io } = utility;
  const { dir, names } = oneSelectionOf(args);
  const format = flags.string('write-out');
  if (!['simple', 'table', 'json'].includes(format))
    throw failure('status prints a table, or JSON with --write-out=json');
  const draft = openFolder(dir);
  const description = descriptionOf(draft);
  for (const name of names ?? []) memberNamed(description, name);
  const sshOptions = sshOptionsOf(flags, description.ssh);
  const open = await hostsOf(dir, { sshOptions, connectSeconds: CONNECT_SECONDS });
  await using hosts = new Hosts(open);
  // At a terminal, ssh may be waiting for a passphrase.
  const reportMs = io.isInteractive === true ? undefined : REPORT_MS;
  const observation = await observe(draft, description, hosts, undefined, {
    requestMs: REQUEST_MS,
    reportMs: () => reportMs,
  });
  const isPracticeDown = isPracticeCluster(dir) && !isSupervised(machinesFolder(dir));
  const whole = statusOf(await withSecondLook(draft, { ...observation, isPracticeDown }));
  const lost = await lostWriteFindings(draft, observation, { hosts, open, reportMs, names });
  const found = narrowed({ ...whole, problems: [...lost, ...whole.problems] }, names);
  const lines = format === 'json' ? [JSON.stringify(found)] : describeStatus(found);
  for (const line of lines) printer(utility)(line);
  return found.problems.length === 0 ? ExitCode.success : ExitCode.error;
};
