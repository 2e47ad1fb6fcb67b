/** The actions that change who belongs to the cluster, or that bring a second cluster close to it. */
import { initialClusterArgs } from '@kv/harness';
import { readOrigin } from './clients.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { addByHand, addMember, removeMember, restore } from './procedures.js';
import { awaitStarts } from './recovery.js';
import { ELECTION_MS, type Site } from './site.js';

/** Autopilot gives a place away after five election timeouts of silence, and the new member then needs a moment to catch up. */
const TAKEOVER_MS: number = 8 * ELECTION_MS;

function hire(site: Site): Machine | undefined {
  const machine = site.machines.find(({ process }) => process === undefined);
  if (machine !== undefined) site.fleet.push(machine);
  return machine;
}

export async function add(site: Site): Promise<boolean> {
  const machine = hire(site);
  if (machine === undefined) return false;
  await site.until(`${machine.label} is added`, () => addMember(site, machine));
  return true;
}

/** Adds a learner by hand, and tries to promote it from the moment that it is started. */
export async function promote(site: Site): Promise<boolean> {
  const machine = hire(site);
  if (machine === undefined) return false;
  await site.until(`${machine.label} is added`, () => addByHand(site, machine, true));
  await site.insist(
    'cluster/member/promote',
    { ID: site.memberOf(machine)?.ID },
    /only promote a learner member"/,
  );
  return true;
}

/**
 * Removes a running member. In variant 1, its data directory is then deleted, and a service manager that nobody has disabled starts it with
 * its usual flags.
 */
export async function remove(site: Site, victim: Machine, variant: number): Promise<boolean> {
  await site.until(`${victim.label} is removed`, () => removeMember(site, victim));
  await site.within(5000, () => !victim.isRunning);
  await victim.stop();
  if (variant === 1 && victim.program === 'current') {
    await victim.deleteData();
    site.start(victim);
    await site.within(4000, () => !victim.isRunning || victim.isReady);
  } else if (site.fleet.length > 3) site.fleet = site.fleet.filter((machine) => machine !== victim);
  // The operator has finished the upgrade by the time that the machine is used again.
  else if (victim.program !== 'current')
    await site.until(`${victim.label} is added`, () => addMember(site, victim));
  return true;
}

/** Removes a member that has lost its data while it waits for its repair. */
export async function removeWaiting(site: Site, victim: Machine): Promise<boolean> {
  const { ID } = site.memberOf(victim) ?? {};
  await victim.member.kill();
  await victim.deleteData();
  site.start(victim);
  const hasAsked = (): boolean => victim.lines.some(({ msg }) => msg.startsWith('autopilot asks'));
  await site.until(`${victim.label} asks for a repair`, () => hasAsked() || !victim.isRunning);
  site.note(`member remove ${victim.label}`);
  await site.insist('cluster/member/remove', { ID }, /member not found/);
  await site.within(5000, () => !victim.isRunning || victim.isReady);
  return hasAsked();
}

/** Starts the member under another name, also in its own `--initial-cluster`. In variant 1, it has lost its data too. */
export async function rename(site: Site, victim: Machine, variant: number): Promise<boolean> {
  await victim.stop();
  victim.rename(`${victim.member.name}x`);
  if (variant === 1) {
    victim.volume = undefined;
    await victim.deleteData();
  }
  site.start(victim);
  return true;
}

/**
 * A member's machine dies, and its peer address goes to the founder of another cluster, which production keeps dialling. In variant 1, the
 * stranger even has the member's name, so that only its token differs.
 */
export async function reuseAddress(site: Site, victim: Machine, variant: number): Promise<boolean> {
  await victim.member.kill();
  await victim.deleteData();
  const stranger = await site.addMachine(`stranger${site.machines.length}`);
  stranger.member.peerUrl = victim.member.peerUrl;
  stranger.member.listenPeerUrl = victim.member.listenPeerUrl;
  // Only the token tells a stranger with the victim's name apart, and only a leader of this release that has it in its flags records it.
  const knowsToken =
    !site.hasOutdatedToken && site.fleet.every(({ program }) => program === 'current');
  stranger.member.name = variant === 1 && knowsToken ? victim.member.name : 'staging';
  stranger.clusterFlags = [
    ...initialClusterArgs([stranger.member]),
    '--initial-cluster-token=staging',
  ];
  site.start(stranger);
  await awaitStarts(site, [stranger]);
  const place = site.memberOf(victim)?.ID;
  await site.within(TAKEOVER_MS, async () => {
    await site.probe();
    const origin = stranger.isReady ? await readOrigin(stranger).catch(() => undefined) : undefined;
    if (origin !== undefined)
      throw new Violation('a stranger stays outside', "it serves production's data");
    if (site.memberOf(victim)?.ID !== place)
      throw new Violation('a stranger stays outside', `it has got the place of ${victim.label}`);
    return !stranger.isRunning;
  });
  await stranger.member.kill();
  return true;
}

/**
 * Restores a backup without stopping all old members. Variant 0 forgets the victim. Variant 1 also keeps the old token, and so the cluster
 * ID. Variant 2 restores only the victim, with the old token, in the hope of repairing it.
 */
export async function restoreBesideOld(
  site: Site,
  victim: Machine,
  variant: number,
): Promise<boolean> {
  // etcd has no fingerprint of its starting state, so the manual relies on a new token to keep it apart.
  const keepsToken = variant > 0 && site.fleet.every(({ program }) => program !== 'etcd');
  const others = site.fleet.filter((machine) => machine !== victim);
  await restore(site, variant === 2 ? [victim] : others, { keepsToken, isOutvoted: variant === 2 });
  return true;
}
