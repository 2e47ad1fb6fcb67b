/** The procedures of the manual, carried out as it describes them. Advice refers to them, and actions use parts of them. */
import { identityArgs, initialClusterArgs } from '@kv/harness';
import { identityFlag } from './backup-keys.js';
import { noteFailedSnapshot } from './gaps.js';
import { hexOf } from './gateway.js';
import { Violation } from './ledger.js';
import type { Machine } from './machine.js';
import { DISK_MIB, type Site } from './site.js';

/** The cluster refuses a membership change until its voters have been connected for five seconds. */
const MEMBERSHIP_MS = 12_000;
const BUMP = 1_000_000;

export async function restart(site: Site, machine: Machine): Promise<void> {
  await machine.stop();
  site.start(machine);
}

export function freeSpace(machine: Machine): void {
  machine.disk?.resize(DISK_MIB);
  machine.isDiskFull = false;
}

/** Resolves with false if the cluster refuses. */
export async function removeMember(site: Site, machine: Machine): Promise<boolean> {
  await site.probe();
  const member = site.memberOf(machine);
  if (member === undefined) return true;
  site.note(`member remove ${machine.label} (${hexOf(member.ID)})`);
  const response = await site.attempt(
    'cluster/member/remove',
    { ID: member.ID },
    MEMBERSHIP_MS,
    /member not found/,
  );
  if (response !== undefined) site.members = site.members.filter(({ ID }) => ID !== member.ID);
  return response !== undefined;
}

/** Stops the member and empties its data directory. A machine that is set up anew gets the current release. */
export async function clear(machine: Machine): Promise<void> {
  await machine.stop();
  await machine.deleteData();
  machine.volume = undefined;
  machine.program = 'current';
}

/** "Add a member", with `--join` if the site uses that. Resolves with false if the cluster refuses. */
export async function addMember(site: Site, machine: Machine): Promise<boolean> {
  if (!site.has('join')) return addByHand(site, machine, false);
  await clear(machine);
  machine.clusterFlags = site.flagsToJoin(machine);
  site.start(machine);
  return true;
}

/** "Add a member by hand". */
export async function addByHand(
  site: Site,
  machine: Machine,
  isLearner: boolean,
): Promise<boolean> {
  await clear(machine);
  site.note(`member add ${machine.label}${isLearner ? ' --learner' : ''}`);
  const request = { peerURLs: [machine.member.peerUrl], isLearner };
  const response = await site.attempt(
    'cluster/member/add',
    request,
    MEMBERSHIP_MS,
    /already exists/,
  );
  if (response === undefined) return false;
  if (response.members === undefined) await site.probe();
  else site.members = response.members;
  // An empty directory is all that a new member is meant to have.
  machine.changed('intact');
  listMembersInFlags(site, machine);
  site.start(machine);
  return true;
}

/** Gives the machine the flags that `kvctl member add` prints. */
export function listMembersInFlags(site: Site, machine: Machine): void {
  const members = site.fleet.filter((each) => site.memberOf(each) !== undefined);
  machine.clusterFlags = site.listFlags(members, 'existing');
}

/** "Replace a member". */
export async function replaceMember(site: Site, machine: Machine): Promise<void> {
  if (await removeMember(site, machine)) await addMember(site, machine);
}

export async function mountVolume(site: Site, machine: Machine): Promise<void> {
  const { volume, data } = machine;
  if (volume === undefined) return;
  await machine.stop();
  machine.volume = undefined;
  // If the member has served without the volume in the meantime, the volume holds an old copy.
  const isCurrent = data === 'unmounted' && !site.isInGap(machine);
  await machine.putBack(volume, isCurrent ? 'intact' : 'old');
  site.note(`mount the volume of ${machine.label}`);
  site.start(machine);
}

/** Saves a snapshot through the machine, and keeps it if it is the newest. Resolves with the error if that fails. */
export function saveSnapshot(site: Site, machine: Machine): Promise<string | undefined> {
  return saveSnapshotBy(site, `${site.kvctl([machine])} snapshot save --consistency=s saved.db`);
}

/** The same for a command line that ends with the name of the file. */
export async function saveSnapshotBy(site: Site, command: string): Promise<string | undefined> {
  const path = site.newPath('snapshot');
  const file = command.slice(command.lastIndexOf(' ') + 1);
  const { code, stdout, stderr } = await site.shell(
    `${command} >&2 && mv ${file} ${path} && kvutl snapshot status ${path} -w json`,
  );
  if (code !== 0) {
    const error = stderr.trim().split('\n').at(-1) ?? '';
    site.note(`no snapshot is saved: ${error}`);
    const source = site.fleet.find(({ member }) => command.includes(member.clientUrl));
    if (source !== undefined) noteFailedSnapshot(site, source);
    return error;
  }
  const { revision } = JSON.parse(stdout) as { readonly revision: number };
  site.note(`save a snapshot at revision ${revision}`);
  if (revision >= (site.snapshot?.revision ?? 0))
    site.snapshot = { path, revision, isRescue: true };
  return undefined;
}

/** "Recover from a lost quorum" if a member has its data, and "Restore a cluster" otherwise. */
export async function recoverFromLoss(site: Site): Promise<void> {
  const [survivor] = site.voters
    .filter(({ data }) => data === 'intact')
    .toSorted((a, b) => b.heldRevision - a.heldRevision);
  await (survivor === undefined ||
  (site.snapshot?.isRescue === true && site.snapshot.revision >= survivor.heldRevision)
    ? restore(site, site.fleet)
    : forceNewCluster(site, survivor));
}

async function forceNewCluster(site: Site, survivor: Machine): Promise<void> {
  site.count('event: a lost quorum is recovered');
  await Promise.all(site.fleet.map((machine) => machine.stop()));
  site.ledger.excuse(survivor.heldRevision);
  forgetBackups(site);
  const others = site.fleet.filter((machine) => machine !== survivor);
  for (const machine of others) await clear(machine);
  for (const machine of site.fleet) freeSpace(machine);
  const usual = survivor.clusterFlags;
  survivor.clusterFlags = ['--force-new-cluster'];
  site.start(survivor);
  survivor.clusterFlags = usual;
  await site.until(`${survivor.label} serves alone`, async () => {
    if (survivor.isReady) await site.shell(`${site.kvctl([survivor])} alarm disarm`);
    return (await site.serving()).length > 0;
  });
  for (const machine of others) {
    await site.until(`${machine.label} is added`, () => addMember(site, machine));
    await site.until(`${machine.label} serves`, async () =>
      (await site.serving()).includes(machine),
    );
  }
}

/** "Save writes that the cluster has lost", if no majority is left: all members are restored from a copy of this one's store. */
export async function keepHistoryOf(site: Site, machine: Machine): Promise<void> {
  site.count('event: one of two histories is kept');
  await Promise.all(site.fleet.map((each) => each.stop()));
  const { path } = await machine.copyData(site.newPath('saved'));
  const source = `${path}/member/snap/db --skip-hash-check`;
  site.snapshot = { path: source, revision: machine.heldRevision, isRescue: true };
  site.ledger.renewExcuse();
  await restore(site, site.fleet);
}

/** The backups so far belong to a history that production has left. */
export function forgetBackups(site: Site): void {
  site.snapshot = undefined;
  site.history = undefined;
}

export interface RestoreOptions {
  /** Whether the operator forgets to choose a new `--initial-cluster-token`. */
  readonly keepsToken?: boolean;
  /** Whether the other machines are a majority, so that production goes on without the restored ones. */
  readonly isOutvoted?: boolean;
}

/** Restores the newest backup on these machines, as members of a cluster of the whole fleet, and starts them. */
export async function restore(
  site: Site,
  machines: readonly Machine[],
  options: RestoreOptions = {},
): Promise<void> {
  site.count('event: a backup is restored');
  const { snapshot, history, ledger } = site;
  // No restore may lose what a member still had in its open files.
  const open = machines.filter(({ isWithdrawn }) => isWithdrawn).map(({ label }) => label);
  const rescuable = machines.some(({ isUnreadable }) => isUnreadable)
    ? 0
    : ledger.highestRevisionOf(open);
  await Promise.all(machines.map(clear));
  const token = options.keepsToken === true ? 'production' : `restored-${ledger.size}`;
  const isContinuous = history !== undefined && snapshot?.isRescue !== true;
  let source = isContinuous ? `${site.backupDir} --history ${history}` : (snapshot?.path ?? '');
  let revision = 0;
  for (const machine of machines) {
    freeSpace(machine);
    const engineFlags = site
      .featureFlags(machine)
      .filter((flag) => flag.startsWith('--storage-engine='));
    const memberFlags = [
      ...identityArgs(machine.member),
      ...initialClusterArgs(site.fleet.map(({ member }) => member)),
    ];
    const { code, stderr } = await site.shell(
      `kvutl snapshot restore ${source} ${identityFlag(site)} ${memberFlags.join(' ')} --initial-cluster-token=${token} ` +
        `--bump-revision=${BUMP} --mark-compacted ${engineFlags.join(' ')}`,
    );
    const restored = /restored snapshot.*"revision": ?"?(\d+)/.exec(stderr)?.[1];
    if (code !== 0 || restored === undefined) {
      throw new Violation('advice helps', `the restore of ${source} fails: ${stderr}`);
    }
    revision = Number(restored) - BUMP;
    // All members must get the same state, and a member that still runs may add to the backup.
    const state = /--history \S+ --at entry:\d+/.exec(stderr)?.[0];
    if (state !== undefined) source = `${site.backupDir} ${state}`;
    machine.changed(options.isOutvoted === true ? 'lost' : 'intact');
  }
  site.note(
    `restore revision ${revision} from the ${isContinuous ? 'continuous backup' : 'snapshot'}, with the token ${token}`,
  );
  if (options.isOutvoted !== true) {
    ledger.excuse(Math.max(revision, rescuable));
    site.hasOutdatedToken = options.keepsToken !== true;
    forgetBackups(site);
    for (const machine of site.fleet) if (!machines.includes(machine)) machine.changed('lost');
  }
  for (const machine of machines) site.start(machine);
}
