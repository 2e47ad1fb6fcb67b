/** `kvutl cluster uninstall`: takes the unit, the settings and the keys off a machine. The data and the programs stay. */
import { statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { secretPaths } from '../model/installed.js';
import { onFolder, onMember, say } from '../model/message.js';
import { problem } from '../model/problem.js';
import { dataFolders, holdsData } from './data.js';
import { deleteFiles } from './files.js';
import { lockMachine } from './install.js';
import type { Machine, Print } from './machine.js';
import { endMaintenance } from './maintenance.js';
import { conditionOf, isOwn, membersKnownToOthers } from './probes.js';
import { requireInstalled } from './readiness.js';
import { forgetPreviousSettings } from './roll-back.js';

export async function uninstallMember(
  machine: Machine,
  folder: string,
  print: Print,
): Promise<void> {
  const { places, service } = machine;
  using _lock = lockMachine(machine);
  const { manifest, settings } = requireInstalled(machine);
  const { name } = manifest;
  const { state } = await conditionOf(settings);
  const isListed = (await membersKnownToOthers(settings, places))?.some((each) =>
    isOwn(each, settings),
  );
  if (isListed ?? (state === 'ready' || state === 'unhealthy')) {
    throw problem('refused', [
      ...say`${name} is still a member of a running cluster, so nothing was changed. First run ${onFolder('remove', name)}. `,
      ...say`To end the whole cluster, first stop all its members, as with ${onMember('stop', folder)}`,
    ]);
  }
  await service.stop();
  await machine.unregister?.();
  endMaintenance(machine);
  // A record without `files` still names them in its settings.
  const named = [...settings.values()]
    .flatMap((value) => value.split(/[=,]/))
    .filter((path) => dirname(path) === places.files);
  const recorded = (manifest.files ?? []).map((file) => join(places.files, file));
  const isFile = (path: string): boolean =>
    statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true;
  deleteFiles(
    [...new Set([...named, ...recorded, ...secretPaths(manifest, places)])].filter(isFile),
  );
  forgetPreviousSettings(places);
  // The settings go last, because a repeated command finds everything else by them.
  deleteFiles([places.settings]);
  print(`${name} is uninstalled.`);
  for (const path of dataFolders(settings, places).filter(holdsData))
    print(
      `Its data stay in ${path}, and hold every key and value. Delete them when you no longer need them.`,
    );
}
