/** The steps that only a seed with an encrypted backup takes. */
import { demand } from '../violation.js';
import { demandCause, kvutl, leavingAlone } from './commands.js';
import type { Step } from './scene.js';
import { awaitBackup, writeSome } from './traffic.js';

/** Members that are not restarted keep their recipients, so that later elections change them back and forth. */
export const changeRecipients: Step = async ({ world, clusters }) => {
  const { keys, chance, counts } = world;
  // A leader without recipients would stop the backup once another member had encrypted.
  const isFirst = keys.recipients === undefined;
  keys.change();
  for (const cluster of clusters) {
    await cluster.stop(isFirst ? cluster.running : [chance.pick(cluster.running)]);
    await cluster.startAll();
  }
  for (const cluster of clusters) {
    await writeSome(world, cluster, 2);
    await awaitBackup(world, cluster);
  }
  counts.count('change the recipients', 'succeeded');
};

export const restoreWithoutKey: Step = async ({ world }) => {
  const { keys, chance, folder, counts } = world;
  const encrypted = folder.model.histories.filter(({ present }) =>
    present.every(({ kind, name }) => kind === 'marker' || name.endsWith('.age')),
  );
  if (encrypted.length === 0) return;
  const history = chance.pick(encrypted);
  const dataDir = world.newPath('locked');
  const flags = [
    `--history=${history.id}`,
    `--data-dir=${dataDir}`,
    ...(chance.happens(0.5) ? [`--identity=${keys.strangerFile}`] : []),
  ];
  const result = await leavingAlone([folder.path, dataDir], () =>
    kvutl(world, 'snapshot', 'restore', folder.path, ...flags),
  );
  demand(result.code !== 0, 'secrecy', `history ${history.id} was restored without its key`);
  if (history.canRestoreNewest && !history.wasHarmed) demandCause(result, /encrypted.*identit/);
  counts.count('restore without the key', 'refused');
};
