/** The action that moves production to a follower, and builds a new cluster around it. */
import { join } from 'node:path';
import { RunningKvctl, STOP_THE_SOURCE } from '../promotion/running-command.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { addMember, clear, forgetBackups } from './procedures.js';
import { setQuotas } from './quotas.js';
import type { Site } from './site.js';

/**
 * Variant 0 follows the guide. In variant 1, the operator first stops the source too early, and later interrupts the command, after which
 * the follower crashes. In variant 2, all members are killed while clients write.
 */
export async function moveToFollower(site: Site, _: Machine, variant: number): Promise<boolean> {
  const follower = site.machines.find(({ process }) => process === undefined);
  if (follower === undefined) return false;
  const old = site.fleet;
  follower.clusterFlags = followFlags(site);
  site.start(follower);
  await catchUp(site, follower);
  if (variant === 2) await afterDisaster(site, follower);
  else await asPlanned(site, follower, variant === 1);
  forgetBackups(site);
  site.hasOutdatedToken = true;
  site.fleet = [follower];
  // A follower copies no quotas, so the guide says to set them again.
  if (site.has('quotas')) await setQuotas(site);
  for (const machine of old) await clear(machine);
  for (const machine of old.slice(0, 2)) {
    machine.isFenced = false;
    site.fleet.push(machine);
    await site.until(`${machine.label} is added`, () => addMember(site, machine));
    await site.until(`${machine.label} serves`, async () =>
      (await site.serving()).includes(machine),
    );
  }
  return true;
}

function followFlags(site: Site): readonly string[] {
  const files = { cacert: 'authority.pem', cert: 'member.pem', key: 'member-key.pem' };
  return [
    `--follow=${site.fleet.map(({ member }) => member.clientUrl).join()}`,
    ...Object.entries(site.has('tls') ? files : {}).map(
      ([flag, file]) => `--follow-${flag}=${join(site.directory, file)}`,
    ),
    ...(site.has('users') ? [`--follow-user=${site.login.name}:${site.login.password}`] : []),
  ];
}

function catchUp(site: Site, follower: Machine): Promise<void> {
  return site.until(
    `${follower.label} follows`,
    async () =>
      follower.isReady && (await site.shell(`${site.kvctl([follower])} get a`)).code === 0,
  );
}

async function expectRefusal(site: Site, follower: Machine): Promise<void> {
  const { code, stderr } = await site.shell(`${site.kvctl([follower])} promote`);
  if (code !== 0 && stderr.includes('--source-lost')) return;
  throw new Violation(
    'no acknowledged write is lost',
    `a promotion that was not prepared ends with ${code}: ${stderr}`,
  );
}

async function promote(site: Site, follower: Machine, flags = ''): Promise<number> {
  const command = `${site.kvctl([follower])} promote -w json ${flags}`;
  const { code, stdout, stderr } = await site.shell(command);
  if (code !== 0) throw new Violation('advice helps', `the promotion fails: ${stderr}`);
  site.note(`promote ${follower.label}: ${stdout.trim()}`);
  return Number((JSON.parse(stdout) as { sourceRevision: string }).sourceRevision);
}

async function afterDisaster(site: Site, follower: Machine): Promise<void> {
  await Promise.all(site.fleet.map((machine) => machine.member.kill()));
  await expectRefusal(site, follower);
  follower.isFenced = true;
  site.ledger.excuse(await promote(site, follower, '--source-lost --yes'));
  follower.isFenced = false;
}

async function asPlanned(site: Site, follower: Machine, isCareless: boolean): Promise<void> {
  const { fleet } = site;
  const stopSource = (): Promise<unknown> => Promise.all(fleet.map((machine) => machine.stop()));
  if (isCareless) {
    await stopSource();
    await expectRefusal(site, follower);
    for (const machine of fleet) site.start(machine);
    await site.until(
      'the source serves',
      async () => (await site.serving()).length === fleet.length,
    );
    await catchUp(site, follower);
  }
  site.note('the clients stop');
  for (const machine of fleet) machine.isFenced = true;
  const args = [...site.kvctl([follower]).split(' ').slice(1), 'promote'];
  if (isCareless) {
    await using first = new RunningKvctl(args, site.directory);
    await first.prints(STOP_THE_SOURCE);
    await first.interrupt();
    await follower.member.kill();
    site.start(follower);
    await catchUp(site, follower);
  }
  await using command = new RunningKvctl(args, site.directory);
  await command.prints(STOP_THE_SOURCE);
  await stopSource();
  const { code, stdout, stderr } = await command.result;
  if (code !== 0) throw new Violation('advice helps', `the promotion fails: ${stderr}`);
  if (!stdout.includes('from a last snapshot')) {
    throw new Violation(
      'no acknowledged write is lost',
      'the promotion has reused the users of an earlier command',
    );
  }
  // A second command must change nothing.
  await promote(site, follower);
}
