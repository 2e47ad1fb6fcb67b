/** The feature `recipe` of the campaign: the members have the whole production recipe, and no credential of root after the founding. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { argumentOf, MEMBER_COMMON_NAME, recipeSettings } from '@kv/base/recipe';
import { recipientFlags } from './backup-keys.js';
import { ROOT } from './gateway.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import type { Site } from './site.js';

const passwordFileOf = (site: Site): string => join(site.directory, 'founding-password');

export function recipeFlags(site: Site, machine: Machine): readonly string[] {
  const settings = recipeSettings({
    certFile: join(site.directory, `${MEMBER_COMMON_NAME}.pem`),
    keyFile: join(site.directory, `${MEMBER_COMMON_NAME}-key.pem`),
    caFile: join(site.directory, 'authority.pem'),
    rootPasswordFile: passwordFileOf(site),
    backup: { target: site.backupDir, recipient: '' },
  });
  const isFollower = machine.clusterFlags.some((flag) => flag.startsWith('--follow='));
  return settings.flatMap((setting) => {
    // The operator may mix up the recipients, and a follower gets its users from its source.
    if (setting.flag === 'backup-recipient') return recipientFlags(machine);
    return isFollower && setting.part === 'authentication' ? [] : [argumentOf(setting)];
  });
}

export function providePassword(site: Site): void {
  writeFileSync(passwordFileOf(site), ROOT.password, { mode: 0o600 });
}

/** Deletes the password as `kvutl cluster install` does, so every later start and repair must work without it. */
export async function withdrawPassword(site: Site): Promise<void> {
  rmSync(passwordFileOf(site), { force: true });
  await site.until('the backup has begun', () => site.hasBackupFiles);
}

/** The operator never enables authentication, so it must come from the founding, and survive every repair and restore. */
export function checkLogins({ fleet }: Site): void {
  const open = fleet.find(({ gateway }) => gateway.hasWrittenWithoutLogin);
  if (open === undefined) return;
  throw new Violation('every write needs a login', `${open.label} has accepted one without it`);
}
