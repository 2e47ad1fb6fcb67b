/** The operator of an encrypted backup: the mistake of giving one member other recipients, and the verification with a key. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runDoctor } from './advice.js';
import { identityFlag, mistakes, OTHER_RECIPIENT } from './backup-keys.js';
import { hexOf } from './gateway.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { restart } from './procedures.js';
import type { Site } from './site.js';

/** How long the members may take to find the record of a verification in the backup. */
const KNOWN_MS = 60_000;

async function statusOf(site: Site, machines: readonly Machine[]): Promise<string> {
  const ours = machines.filter(({ program }) => program !== 'etcd');
  return (await site.shell(`${site.kvctl(ours)} backup status -w json`)).stdout;
}

/** Does what the nightly job of the guide does. It may fail while the backup is catching up, so the caller asks `doctor` again. */
export async function verifyWithKey(site: Site): Promise<void> {
  const history = /"history":"(\w+)"/.exec(await statusOf(site, site.fleet))?.[1];
  if (history === undefined) return;
  const flags = `--history=${history} ${identityFlag(site)}`;
  const { code, stderr } = await site.shell(`kvutl snapshot verify ${site.backupDir} ${flags}`);
  site.note(code === 0 ? 'the backup is verified with its key' : `verify fails: ${stderr.trim()}`);
  if (code !== 0) return;
  await site.within(
    KNOWN_MS,
    async () => !(await statusOf(site, site.fleet)).includes('"trial":null'),
  );
}

/** Every full backup and log file must be an age file. */
export function assertEncrypted(site: Site): void {
  if (!site.has('encryption')) return;
  for (const name of globSync('**/*.{db,log,age}', { cwd: site.backupDir })) {
    if (name.endsWith('.age') && !isPlain(join(site.backupDir, name))) continue;
    throw new Violation('a backup stays encrypted', `${name} is plain text`);
  }
}

function isPlain(path: string): boolean {
  try {
    return !readFileSync(path, 'latin1').startsWith('age-encryption.org/v1\n');
  } catch {
    // The leader has just expired the file.
    return false;
  }
}

/**
 * Restarts a member without recipients (variant 0) or with other ones (variant 1), and makes it the leader. `doctor` must notice, and the
 * operator then does what it advises.
 */
export async function mixUpRecipients(
  site: Site,
  victim: Machine,
  variant: number,
): Promise<boolean> {
  // A leader without recipients can only be stopped by encrypted files that it finds.
  await site.until('the backup has encrypted files', async () => {
    await lead(site, victim);
    return (await statusOf(site, [victim])).includes('"backup":{');
  });
  mistakes.set(victim, variant === 0 ? [] : [OTHER_RECIPIENT]);
  await restart(site, victim);
  const hasActed = async (): Promise<boolean> =>
    variant === 0
      ? (await statusOf(site, [victim])).includes('writes no plain text')
      : victim.lines.some(({ msg }) => msg === 'wrote a full image to the backup');
  await site.until(`${victim.label} leads with the wrong recipients`, async () => {
    await lead(site, victim);
    assertEncrypted(site);
    return hasActed();
  });
  await site.until('doctor advises the same recipients', async () =>
    (await runDoctor(site)).some(
      ({ id, advice }) =>
        id === 'backup-recipients-differ' && advice.includes('with the same --backup-recipient'),
    ),
  );
  mistakes.delete(victim);
  await restart(site, victim);
  return true;
}

async function lead(site: Site, machine: Machine): Promise<void> {
  const id = site.memberOf(machine)?.ID;
  if (id === undefined || !machine.isReady) return;
  await site.shell(`${site.kvctl(site.fleet)} move-leader ${hexOf(id)}`);
}
