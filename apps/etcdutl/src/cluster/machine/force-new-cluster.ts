/** Recovers from a lost quorum without a setting that the operator would have to take out again. */
import { failure } from '../../utility.js';
import { spareOf } from '../plan/majority.js';
import { dataFolders, hasWal } from './data.js';
import { ensureStarted, markForRestart } from './install.js';
import type { Machine, Print } from './machine.js';
import { endMaintenance } from './maintenance.js';
import { conditionOf, peersOf } from './probes.js';
import { awaitMember, requireInstalled } from './readiness.js';

export async function forceNewCluster(
  machine: Machine,
  waitMs: number,
  print: Print,
): Promise<void> {
  const { places, service } = machine;
  const {
    manifest: { name },
    settings,
  } = requireInstalled(machine);
  if (!hasWal(dataFolders(settings, places))) {
    throw failure(`${name} has no data. Recover from a member that has, or restore a backup`);
  }
  if ((await conditionOf(settings)).state === 'ready') {
    throw failure(`${name} is in a cluster that has its quorum. Leave out --force-new-cluster`);
  }
  const peers = await peersOf(settings, places);
  const running = peers.filter(({ isRunning }) => isRunning === true);
  if (running.length > 0) {
    const names = running.map((peer) => peer.name + (peer.problem ? ` (${peer.problem})` : ''));
    const reused = running.some(({ problem }) => problem !== undefined)
      ? '. If such an address now belongs to something else, block it in the firewall of this machine'
      : '';
    const voters = peers.filter(({ isLearner }) => !isLearner);
    // This member counts as a voter that is missing. A peer that refuses it, as it would a removed member, may well serve.
    const missing = 1 + voters.filter(({ isRunning }) => isRunning !== true).length;
    const advice =
      missing <= spareOf(voters.length + 1)
        ? 'They are a majority, so no recovery is needed while they serve. "kvutl cluster status" shows whether they do. Stop them only if they do not'
        : 'Stop them first';
    throw failure(`other members are still running: ${names.join(', ')}. ${advice}${reused}`);
  }
  await service.stop();
  endMaintenance(machine);
  // A repair starts the member again within its process, with the same flags. So the process that has this flag must not stay.
  markForRestart(places);
  await service.forceNewCluster();
  const patience = { waitMs, isExpected: () => true };
  await awaitMember(machine, { ...patience, isQuiet: true }, print);
  print(`${name} is now the only member of its cluster.`);
  await ensureStarted(machine);
  await awaitMember(machine, patience, print);
}
