/** The feature `recipe` of the campaign: the members have the whole production recipe, and no credential of root. */
import { join } from 'node:path';
import { argumentOf, MEMBER_COMMON_NAME, recipeSettings } from '@kv/base/recipe';
import { recipientFlags } from './backup-keys.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import type { Site } from './site.js';

export function recipeFlags(site: Site, machine: Machine): readonly string[] {
  const settings = recipeSettings({
    certFile: join(site.directory, `${MEMBER_COMMON_NAME}.pem`),
    keyFile: join(site.directory, `${MEMBER_COMMON_NAME}-key.pem`),
    caFile: join(site.directory, 'authority.pem'),
    backup: { target: site.backupDir, recipient: '' },
  });
  const isFollower = machine.clusterFlags.some((flag) => flag.startsWith('--follow='));
  return settings.flatMap((setting) => {
    // The operator may mix up the recipients, and a follower gets its users from its source.
    if (setting.flag === 'backup-recipient') return recipientFlags(machine);
    return isFollower && setting.part === 'authentication' ? [] : [argumentOf(setting)];
  });
}

/** The campaign's clients present a certificate without a common name, so they get a user with a password. */
export async function addClientUser(site: Site): Promise<void> {
  const { name, password } = site.login;
  await site.until('the founders are ready', () => site.fleet.every(({ isReady }) => isReady));
  const kvctl = site.kvctl(site.fleet);
  const line = `${kvctl} user add ${name}:${password}; ${kvctl} user grant-role ${name} root`;
  await site.until(`${name} is a user`, async () => (await site.shell(line)).code === 0);
  // Every write comes after that user, so a restore point with a write has the user too.
  await site.until('the backup has a write', async () => {
    const { stdout } = await site.shell(`${kvctl} backup status -w json`);
    return Number(/"backup":\{"revision":(\d+)/.exec(stdout)?.[1]) > 1;
  });
}

/** The operator never enables authentication, so it must come from the founding, and survive every repair and restore. */
export function checkLogins({ fleet }: Site): void {
  const open = fleet.find(({ gateway }) => gateway.hasWrittenWithoutLogin);
  if (open === undefined) return;
  throw new Violation('every write needs a login', `${open.label} has accepted one without it`);
}
