/** Keeps a forced start and a restore from dropping newer data that a member's machine has. */
import { errorOf } from '@kv/base';
import { failure, Hint } from '../../utility.js';
import { ownIdsOf } from '../folder/check.js';
import type { Draft } from '../folder/draft.js';
import { bucketSettingsOf } from '../folder/member-settings.js';
import type { Print } from '../machine/machine.js';
import type { Description } from '../model/description.js';
import { wordFor } from '../model/message.js';
import type { Observation } from '../model/observation.js';
import { problemOf } from '../model/problem.js';
import { newerCopyRefusal, type Candidate } from '../plan/candidates.js';
import { installedOf } from '../plan/standing.js';
import type { Hosts } from './observe.js';

interface Looking {
  readonly observation: Observation;
  readonly hosts: Hosts;
  readonly print: Print;
}

/** Reads the disks of the members that have data, and says which could not be read. With `ifUnread`, it refuses those unless they are damaged. */
async function disksOf(
  draft: Draft,
  description: Description,
  { observation, hosts, print }: Looking,
  ifUnread?: Hint,
): Promise<Candidate[]> {
  const settings = bucketSettingsOf(draft, description);
  const holders = observation.members.filter(
    (each) => installedOf(observation, each)?.hasData === true,
  );
  const found = holders.map(async ({ name: id, intent: { isEvicted } }): Promise<Candidate[]> => {
    try {
      const copy = await hosts.of(id).inspectDisk({ settings });
      return copy ? [{ id, kind: 'disk', copy, isEvicted }] : [];
    } catch (error) {
      const text = `${id} may have newer data, but they were not compared: ${errorOf(error).message}`;
      if (ifUnread && problemOf(error).code !== 'damaged')
        throw failure(`${text}. So no machine was changed`, ifUnread);
      print(`Warning: ${text}.`);
      return [];
    }
  });
  return (await Promise.all(found)).flat();
}

/** The survivor's own machine compares it with the backup. */
export async function requireNewestSurvivor(
  draft: Draft,
  description: Description,
  name: string,
  looking: Looking,
): Promise<void> {
  const disks = await disksOf(draft, description, looking);
  const survivor = disks.find(({ id }) => id === name);
  const refusal =
    survivor &&
    newerCopyRefusal(
      survivor,
      disks.filter((each) => each !== survivor),
    );
  if (refusal !== undefined) throw failure(wordFor(refusal, looking.hosts.of(name).reader));
}

/** A restore that names no restore point is meant to bring back the newest data. One that names a point goes back in time on purpose. */
export async function requireNewestRestore(
  draft: Draft,
  description: Description,
  looking: Looking,
): Promise<void> {
  const { restore, beforeRestore } = description;
  if (beforeRestore === undefined || restore?.meansNewest !== true) return;
  const revision = (restore.startRevision ?? 0) - (restore.bumpRevision ?? 0);
  const ids = await ownIdsOf({ ...description, ...beforeRestore, beforeRestore: undefined });
  const evicted = beforeRestore.members
    .filter(({ isEvicted }) => isEvicted)
    .map(({ name }) => name);
  const toLose = `To lose them, run \`${draft.command('restore', '--at', restore.at ?? '')}\`, and repeat this command.`;
  const ifUnread = new Hint(`to keep any newer writes, correct that cause. ${toLose}`);
  const [newer] = (await disksOf(draft, description, looking, ifUnread))
    .filter(
      ({ id, copy }) =>
        ids.includes(copy.etcdId) && !evicted.includes(id) && copy.last.revision > revision,
    )
    .sort((a, b) => b.copy.last.revision - a.copy.last.revision);
  if (newer === undefined) return;
  throw failure(
    `${newer.id} has newer data than the backup: revision ${newer.copy.last.revision}, against ${revision}. So no machine was changed`,
    new Hint(`to keep those writes, run \`${draft.command('recover')}\`. ${toLose}`),
  );
}
