/** The feature `aged` of the campaign: the cluster has run for years, and its revisions and Raft indexes pass 2^32 during the plan. */
import { globSync } from 'node:fs';
import { ageBackup, ageStores } from '@kv/harness';
import type { Site } from './site.js';

export async function ageFounders(site: Site): Promise<void> {
  const founders = site.has('join') ? site.fleet.slice(0, 1) : site.fleet;
  const flags = new Map(founders.map((machine) => [machine.member, site.featureFlags(machine)]));
  await ageStores([...flags.keys()], {}, (member) => flags.get(member) ?? []);
}

const withPast = new WeakSet<Site>();

/** Gives the backup a year of files. A cluster that is founded later in the plan is young, and gets none. */
export async function ageFirstBackup(site: Site): Promise<void> {
  if (!site.has('backup') || withPast.has(site)) return;
  withPast.add(site);
  await site.until(
    'a full backup exists',
    () => globSync('**/*.{db,db.age}', { cwd: site.backupDir }).length > 0,
  );
  site.note(`the backup gets ${ageBackup(site.backupDir, { filesPerDay: 4 })} older files`);
}
