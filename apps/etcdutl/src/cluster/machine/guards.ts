/** Asks whether a change would take a serving cluster down. No flag overrides these checks: the operator has to stop members first. */
import { hexOf } from '@kv/base';
import { failure } from '../../utility.js';
import { haveSameToken, type Installed } from '../model/installed.js';
import type { MemberCopy } from '../model/member-copy.js';
import type { Places } from '../model/places.js';
import { problem } from '../model/problem.js';
import { configOf, type Settings } from '../model/settings.js';
import { quorumCost } from '../plan/quorum.js';
import { settingsInPlace } from './copied-settings.js';
import { dataFolders, hasWal } from './data.js';
import { mustNotStart } from './log-lines.js';
import type { Machine } from './machine.js';
import {
  clusterAt,
  conditionOf,
  ErrorResponse,
  isOwn,
  listedMembers,
  otherMembers,
  recordedClusterId,
  votersOf,
} from './probes.js';
import { requireInstalled } from './readiness.js';

/** A member whose files were deleted under it has no WAL, but may hold the last copy of the data. */
export async function runsWithData(
  { service, places }: Machine,
  settings: Settings,
): Promise<boolean> {
  if (service.currentRun() === undefined) return false;
  if (hasWal(dataFolders(settings, places))) return true;
  const condition = await conditionOf(settings);
  return condition.state === 'waiting'
    ? condition.phase === 'withdrawn'
    : condition.state !== 'silent';
}

async function foundedClusterId({ manifest, settings }: MemberCopy): Promise<string> {
  const { foundingClusterId } = await import('@kv/member');
  return hexOf(
    foundingClusterId({
      name: manifest.name,
      initialCluster: listedMembers(settings).map(({ name, text }) => ({ name, peerUrls: [text] })),
      initialClusterToken: configOf(settings).token,
    }),
  );
}

/** Returns the other members that run the cluster which this change leaves behind. One that responds only with an error may be such a member. */
export async function oldMembers(
  copy: MemberCopy,
  installed: Installed | undefined,
  places: Places,
  isRestore: boolean,
  stopped: readonly string[] = [],
): Promise<string[]> {
  const before =
    installed?.manifest.clusterId === copy.manifest.clusterId ? installed.settings : undefined;
  if (before && haveSameToken(before, copy.settings)) return [];
  const ownId =
    before && hasWal(dataFolders(before, places)) ? recordedClusterId(before, places) : undefined;
  if (ownId === undefined && !isRestore) return [];
  const credentials = [settingsInPlace(copy, places), ...(before ? [before] : [])];
  const asked = [
    ...listedMembers(copy.settings),
    ...(before ? otherMembers(before, places) : []),
  ].filter(({ name }) => !stopped.includes(name));
  const names = await Promise.all(
    asked.map(async (member) => {
      const answers = await Promise.allSettled(
        credentials.map((each) => clusterAt(member.url, each)),
      );
      const seen = answers.find((each) => each.status === 'fulfilled')?.value;
      if (seen === undefined) {
        const errors = answers.flatMap((each) =>
          each.status === 'rejected' && each.reason instanceof ErrorResponse ? [each.reason] : [],
        );
        const isUnknown = errors.length === answers.length && !isOwn(member, copy.settings);
        return isUnknown ? [`${member.name} (${errors[0]?.message ?? ''})`] : [];
      }
      // The restored cluster itself is no obstacle: a machine may be installed again after the restore.
      const isOld = seen.id === ownId || (isRestore && seen.id !== (await foundedClusterId(copy)));
      return isOld ? [member.name] : [];
    }),
  );
  return [...new Set(names.flat())];
}

/** After a forced recovery, the members that it has removed do not know that. Started together, they would form a second cluster. */
export async function requireStillListed(settings: Settings, places: Places): Promise<void> {
  const ownId = recordedClusterId(settings, places);
  const answers = await Promise.all(
    otherMembers(settings, places).map(({ url }) =>
      clusterAt(url, settings).catch(() => undefined),
    ),
  );
  const lists = answers.flatMap((each) =>
    each && each.id === (ownId ?? each.id) ? [each.members] : [],
  );
  if (lists.length === 0 || lists.flat().some((each) => isOwn(each, settings))) return;
  const name = configOf(settings).name;
  throw failure(
    `${mustNotStart(name)}. Until then, name only the other members when you apply the folder`,
  );
}

/** Checks a restart of the installed member. */
export async function requireQuorumWithout(
  machine: Machine,
  folder: string,
  askVoters: typeof votersOf = votersOf,
): Promise<void> {
  if (machine.service.currentRun() === undefined) return;
  const { manifest, settings } = requireInstalled(machine);
  const voters = await askVoters(settings, machine.places);
  const cost = quorumCost({ name: manifest.name, folder, restarts: true }, voters);
  if (cost !== undefined) throw problem('quorum', cost.message);
}
