/** The steps on the backup folder other than a restore: files are damaged or lost, and the operator verifies, lists and deletes. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { demand } from '../violation.js';
import { changesSince, filesBelow, readTree } from '../world/disk.js';
import { demandCause, kvutl, leavingAlone, watchFiles } from './commands.js';
import type { Step } from './scene.js';

/** What a refusal says when files are damaged or missing. */
export const HARM: RegExp = /damaged|missing|gap|no usable full backup|no backup|no data/;

export const harmBackupFile: Step = ({ world }) => {
  const { chance, folder, counts } = world;
  if (folder.model.histories.length === 0) return Promise.resolve();
  const history = chance.pick(folder.model.histories);
  const kind = chance.pick(['full', 'log', 'log', 'marker']);
  const intact = history.present.filter(
    (file) => file.condition === 'intact' && file.kind === kind,
  );
  if (intact.length === 0) return Promise.resolve();
  const file = chance.pick(intact);
  const path = join(folder.path, file.name);
  const harm = chance.pick(['flip a bit of', 'truncate', 'delete', 'delete']);
  const bytes = readFileSync(path);
  const position = chance.below(bytes.length);
  // An encrypted file is deleted with its digest file, which the model does not know and which would reveal the loss.
  const parts = filesBelow(folder.path).filter((name) => name.startsWith(file.name));
  if (harm === 'delete') for (const name of parts) rmSync(join(folder.path, name));
  else if (harm === 'truncate') writeFileSync(path, bytes.subarray(0, position));
  else writeFileSync(path, flipBit(bytes, position, chance.below(8)));
  file.condition = harm === 'delete' ? 'lost' : 'damaged';
  history.wasHarmed = true;
  folder.rescan();
  world.log(`  ${harm} ${file.name}`);
  counts.count(harm === 'delete' ? 'delete a backup file' : 'damage a backup file', 'succeeded');
  return Promise.resolve();
};

export function flipBit(bytes: Uint8Array, position: number, bit: number): Uint8Array {
  return Uint8Array.from(bytes, (byte, n) => (n === position ? byte ^ (1 << bit) : byte));
}

export const verify: Step = async ({ world }) => {
  const { chance, folder, counts } = world;
  const all = folder.model.histories;
  const named = all.length > 0 && chance.happens(0.5) ? chance.pick(all) : undefined;
  const histories = named === undefined ? all : [named];
  const args = named === undefined ? [] : ['--history', named.id];
  const demandUnchanged = watchFiles([folder.path], /\.verified$/);
  const result = await kvutl(
    world,
    'snapshot',
    'verify',
    folder.path,
    ...args,
    ...world.keys.flags,
  );
  demandUnchanged();
  folder.rescan();
  counts.count('verify', result.code === 0 ? 'succeeded' : 'refused');
  if (result.code === 0) {
    const bad = histories.find((history) => history.hasDamage || history.hasGap);
    demand(bad === undefined, 'undetected-damage', `history ${bad?.id ?? ''} is not intact`);
    demand(histories.length > 0, 'undetected-damage', 'an empty folder is not a backup');
    return;
  }
  // "Intact" promises that a restore gives the newest state. If that is ambiguous, the operator has to name a history.
  if (histories.length > 1 && result.stderr.includes('is ambiguous')) return;
  const isPlain =
    histories.length > 0 && histories.every((h) => !h.wasHarmed && h.canRestoreNewest);
  demand(!isPlain, 'needless-refusal', 'verify fails, although no file is damaged or missing');
  demandCause(result, HARM);
};

export const list: Step = async ({ world }) => {
  const { folder, counts } = world;
  const expected = folder.model.histories.map(({ id }) => id).sort();
  if (expected.length === 0) return;
  const result = await leavingAlone([folder.path], () =>
    kvutl(world, 'snapshot', 'list', folder.path, '-w', 'json'),
  );
  demand(result.code === 0, 'needless-refusal', 'list fails');
  const { histories } = JSON.parse(result.stdout) as { histories: readonly { id: string }[] };
  const found = histories.map(({ id }) => id).sort();
  demand(
    found.join() === expected.join(),
    'output',
    `listed ${found.join()}, not ${expected.join()}`,
  );
  counts.count('list', 'succeeded');
};

export const deleteHistory: Step = async ({ world }) => {
  const { chance, folder, counts } = world;
  if (folder.model.histories.length === 0) return;
  const history = chance.pick(folder.model.histories);
  const force = chance.happens(0.5) ? ['--force'] : [];
  const before = readTree(folder.path);
  const demandUnchanged = watchFiles([folder.path]);
  const result = await kvutl(
    world,
    'snapshot',
    'delete',
    folder.path,
    '--history',
    history.id,
    ...force,
  );
  counts.count('delete a history', result.code === 0 ? 'succeeded' : 'refused');
  if (result.code !== 0) {
    demand(force.length === 0, 'needless-refusal', 'delete --force fails');
    demandCause(result, /--force/);
    demandUnchanged();
    return;
  }
  const changed = changesSince(before, folder.path).toSorted().join();
  // The model does not know digest files, unfinished files and the notes of kvutl.
  const unknown = [...before.keys()].filter(
    (name) => name.includes(`-${history.id}/`) && /\.(age|digest|verified)$/.test(name),
  );
  const expected = [...new Set([...history.present.map(({ name }) => name), ...unknown])]
    .sort()
    .join();
  demand(changed === expected, 'side-effect', `delete changed ${changed}, not ${expected}`);
  folder.model.forget(history);
  folder.rescan();
};
