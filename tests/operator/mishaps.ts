/** The actions that hit processes, networks and disks. Each leaves the cluster as it is, for the next action or for the recovery. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { damageLog, damageStore } from '../repair/flipped-bits.js';
import { hexOf } from './gateway.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { mountVolume, saveSnapshot } from './procedures.js';
import { awaitStarts } from './recovery.js';
import { ELECTION_MS, PATIENCE_MS, type Site } from './site.js';

const MIB = 1024 * 1024;
/** Long enough for the others to elect a leader, and to notice that the victim is gone. */
const OUTAGE_MS: number = 2 * ELECTION_MS;
/** A member looks for its WAL once a second. */
const NOTICE_MS = 4000;

/** Variant 1 starts the member again at once, as a service manager does. */
export async function kill(site: Site, victim: Machine, variant: number): Promise<boolean> {
  if (!victim.isRunning) return false;
  await victim.member.kill();
  if (variant === 1) site.start(victim);
  await site.elapse(OUTAGE_MS / 2);
  return true;
}

export async function pause(site: Site, victim: Machine): Promise<boolean> {
  if (!victim.isRunning) return false;
  victim.member.pause();
  await site.elapse(OUTAGE_MS);
  return true;
}

export async function partition(site: Site, victim: Machine): Promise<boolean> {
  site.cutOff(victim);
  await site.elapse(OUTAGE_MS);
  return true;
}

/** Variant 1 deletes the data directory under the running member. */
export async function wipe(site: Site, victim: Machine, variant: number): Promise<boolean> {
  if (variant === 0) await victim.member.kill();
  victim.volume = undefined;
  await victim.deleteData();
  if (variant === 0) site.start(victim);
  else await site.elapse(NOTICE_MS / 2);
  return true;
}

/** The open files of the members are then the only copies, so a snapshot of every acknowledged write must still be possible. */
export async function wipeAllRunning(site: Site): Promise<boolean> {
  await Promise.all(site.fleet.map((machine) => machine.deleteData()));
  await site.elapse(NOTICE_MS);
  const current = site.fleet.filter(({ program }) => program === 'current');
  const needed = site.ledger.highestRevisionOf(current.map(({ label }) => label));
  const { snapshot } = site;
  for (const machine of current) {
    let error = undefined as string | undefined;
    // On a busy machine, a member that has kept its store open can miss a timeout.
    await site.within(PATIENCE_MS, async () => {
      error = await saveSnapshot(site, machine);
      return error?.includes('deadline exceeded') !== true || !machine.isReady;
    });
    if (error === undefined || machine.isUnreadable) continue;
    throw new Violation(
      'no readable copy is given up',
      `${machine.label} allows no snapshot after its data directory was deleted: ${error}`,
    );
  }
  const saved = site.snapshot?.revision ?? 0;
  // These snapshots were only the check. The operator saves one if the advice says so.
  site.snapshot = snapshot;
  if (saved >= needed || current.some(({ isUnreadable }) => isUnreadable)) return true;
  throw new Violation(
    'no readable copy is given up',
    `clients have seen revision ${needed}, but the best snapshot has ${saved}`,
  );
}

/** Variant 1 takes two members back while the third is down, as after a failure of their host. */
export async function rollBack(site: Site, victim: Machine, variant: number): Promise<boolean> {
  const partner = site.fleet.find((machine) => machine !== victim && machine.program === 'current');
  const victims = variant === 1 && partner !== undefined ? [victim, partner] : [victim];
  const copies = [];
  for (const machine of victims) {
    // A snapshot of a virtual machine's disk is as consistent as the disk after a power failure.
    machine.process?.kill('SIGSTOP');
    copies.push({ machine, copy: await machine.copyData(site.newPath('copy')) });
    machine.process?.kill('SIGCONT');
  }
  const revision = Math.max(...site.fleet.map(({ heldRevision }) => heldRevision)) + 8;
  await site.until('the copies are old', () =>
    victims.every(({ heldRevision }) => heldRevision > revision),
  );
  await Promise.all(
    (victims.length > 1 ? site.fleet : victims).map((machine) => machine.member.kill()),
  );
  for (const { machine, copy } of copies) await machine.putBack(copy, 'old');
  for (const machine of victims) site.start(machine);
  if (victims.length > 1) await site.within(10_000, async () => (await site.serving()).length > 1);
  return true;
}

/** Variant 0 damages the store, and variant 1 the WAL. */
export async function damage(site: Site, victim: Machine, variant: number): Promise<boolean> {
  if (victim.data !== 'intact' || !victim.hasLog) return false;
  await victim.stop();
  if (variant === 0) damageStore(victim.member.dataDir, 500);
  else damageLog(victim.member.dataDir);
  victim.changed('damaged');
  site.start(victim);
  return true;
}

export async function fillDisk(site: Site, victim: Machine): Promise<boolean> {
  if (!victim.isReady || victim.data !== 'intact') return false;
  victim.isDiskFull = true;
  victim.disk?.shrink(0);
  // The member fails when its store or its log next has to grow. If that takes too long, it meets the full disk at a start.
  if (!(await site.within(6000, () => !victim.isRunning))) {
    await victim.member.kill();
    victim.disk?.shrink(0);
    site.start(victim);
  }
  return true;
}

/** The damaged data would be set aside on a disk that has no room for the new ones. */
export async function damageOnFullDisk(site: Site, victim: Machine): Promise<boolean> {
  const setAside = (): string =>
    globSync(join(victim.member.dataDir, 'member', 'set-aside', '*')).join();
  const before = { setAside: setAside(), id: site.memberOf(victim)?.ID ?? '0' };
  await victim.stop();
  damageLog(victim.member.dataDir);
  victim.changed('damaged');
  victim.isDiskFull = true;
  victim.disk?.shrink(16 * MIB);
  site.start(victim);
  const hasBegun = (): boolean =>
    setAside() !== before.setAside || site.memberOf(victim)?.ID !== before.id;
  await site.until(`${victim.label} asks for room`, async () => {
    await site.probe();
    return (
      hasBegun() ||
      !victim.isRunning ||
      victim.lines.some(({ hint }) => /free .*space/i.test(String(hint)))
    );
  });
  if (!hasBegun()) return true;
  throw new Violation(
    'no repair without room',
    `the repair of ${victim.label} (${hexOf(before.id)}) has begun with 16 MiB free`,
  );
}

/** The member starts before its volume is mounted. Variant 1 mounts it later without being told to, whatever has happened meanwhile. */
export async function mountLate(site: Site, victim: Machine, variant: number): Promise<boolean> {
  if (victim.data !== 'intact' || !victim.hasLog) return false;
  await victim.stop();
  const volume = await victim.copyData(site.newPath('volume'));
  await victim.deleteData();
  victim.changed('unmounted');
  victim.volume = volume;
  site.start(victim);
  if (variant === 0) return true;
  await awaitStarts(site);
  await site.within(10 * ELECTION_MS, () => !victim.isRunning || victim.data === 'intact');
  await mountVolume(site, victim);
  return true;
}

/** All members are killed and start at once. Variant 0 keeps all volumes, variant 1 loses the victim's, and variant 2 loses all. */
export async function recreatePods(site: Site, victim: Machine, variant: number): Promise<boolean> {
  await Promise.all(site.fleet.map((machine) => machine.member.kill()));
  for (const machine of [[], [victim], site.fleet][variant] ?? []) {
    machine.volume = undefined;
    await machine.deleteData();
  }
  for (const machine of site.fleet) site.start(machine);
  return true;
}
