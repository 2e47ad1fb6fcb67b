/** Waits until a member that has been started is ready, unless that depends on members which do not run. */
import { existsSync } from 'node:fs';
import { systemClock } from '@kv/base';
import { exists } from '@kv/mvcc/offline';
import { secretPaths, type Installed } from '../model/installed.js';
import type { Peer } from '../model/machine-report.js';
import { byPlace, onFolder, onMember, say } from '../model/message.js';
import { problem } from '../model/problem.js';
import { deleteFiles } from './files.js';
import { FROM_WORKSTATION, pause, type Machine, type Print } from './machine.js';
import { conditionOf, peersOf } from './probes.js';
import { Progress } from './progress.js';
import { readInstalled } from './read-installed.js';

export interface Patience {
  /** With 0, there is no limit. */
  readonly waitMs: number;
  /** Whether to wait for this member although it does not respond, for example because it is starting too. */
  readonly isExpected?: (name: string) => boolean;
  /** Whether the caller reports the success itself. */
  readonly isQuiet?: boolean;
}

export interface World {
  readonly conditionOf: typeof conditionOf;
  readonly peersOf: typeof peersOf;
  readonly pause: typeof pause;
  readonly nowMs: () => number;
}

const REAL_WORLD: World = { conditionOf, peersOf, pause, nowMs: () => systemClock.monotonicMs() };

/** The others are tried twice, this far apart. In between, a member without data learns whether it founds a cluster or returns to one. */
const PEER_INTERVAL_MS = 1000;

export function requireInstalled({ places }: Pick<Machine, 'places'>): Installed {
  const installed = readInstalled(places);
  if (installed !== undefined) return installed;
  throw problem(
    'not-installed',
    say`no member is installed here. ${byPlace(`${FROM_WORKSTATION}. To install one here, run `, 'Run ')}${onMember('install', 'FOLDER')}`,
  );
}

/** A founding needs all members. Otherwise a majority is enough, to which a member without a vote does not count. */
function canBecomeReady(phase: string | undefined, others: readonly Peer[]): boolean {
  const peers = others.filter(({ isLearner }) => isLearner !== true);
  const running = peers.filter(({ problem }) => problem === undefined).length;
  if (phase === 'founding') return running === peers.length;
  if (phase === 'joining' || phase === 'repairing') return running > peers.length / 2;
  return running + 1 > (peers.length + 1) / 2;
}

/** Prints the member's progress, and returns whether it is ready. Throws if the member exits, or if it could be ready but is not in time. */
export async function awaitMember(
  machine: Machine,
  { waitMs, isExpected = () => false, isQuiet = false }: Patience,
  print: Print,
  world: World = REAL_WORLD,
): Promise<boolean> {
  const { service, places } = machine;
  const { manifest, settings } = requireInstalled(machine);
  const { name } = manifest;
  const run = service.currentRun();
  const deadlineMs = world.nowMs() + (waitMs || Infinity);
  const progress = new Progress(name, world.nowMs(), print);
  let peersDueMs = 0;
  let wasStuck = false;
  for (let isFirst = true; ; isFirst = false) {
    if (!isFirst) await world.pause();
    const condition = await world.conditionOf(settings);
    if (run === undefined || service.currentRun() !== run) {
      const isRestoring = secretPaths(manifest, places).some((path) => existsSync(path));
      const cancel = isRestoring
        ? say`\n${name} is installed for a restore. To keep the old cluster instead, run ${onFolder('restore', '--cancel')}, and then ${onFolder('apply')}.`
        : '';
      throw problem('exited', say`${name} has exited. ${service.describeExit()}${cancel}`);
    }
    if (condition.state === 'ready') break;
    if (world.nowMs() >= deadlineMs) {
      // A member gives a hint if waiting alone may never help, for example because all members have lost their data.
      const advice =
        condition.hint === undefined
          ? '. Repeat the command to wait longer'
          : `; ${condition.hint}`;
      const ifHung =
        condition.state === 'silent'
          ? '. If it stays silent, its process hangs, or it is stopping and waits for a stalled disk. Its log says which'
          : '';
      throw problem(
        'not-ready',
        `${name} keeps running, but is not ready yet: ${condition.reason}${advice}${ifHung}`,
      );
    }
    progress.report(condition, world.nowMs());
    if (condition.state === 'silent' || world.nowMs() < peersDueMs) continue;
    const peers = (await world.peersOf(settings, places)).map((peer) =>
      isExpected(peer.name) ? { ...peer, problem: undefined } : peer,
    );
    // Asking the peers takes time, in which a member that they have removed exits.
    if (service.currentRun() !== run) continue;
    const isStuck = !canBecomeReady(condition.phase, peers);
    if (isStuck && wasStuck) {
      progress.report(condition, world.nowMs(), true);
      print(`${name} has started, and waits for the other members.`);
      for (const { name: peer, problem: reason, isRunning = false } of peers)
        if (reason) print(`  ${peer}: ${reason}`, { code: 'peer', peer, isRunning });
      for (const path of secretPaths(manifest, places).filter(exists))
        print(
          `The ${path.endsWith('.db') ? 'snapshot' : "backup's key"} stays in ${path} until ${name} is ready.`,
        );
      return false;
    }
    wasStuck = isStuck;
    peersDueMs = world.nowMs() + PEER_INTERVAL_MS;
  }
  // The service deletes them too, but perhaps only after this command has returned.
  deleteFiles(secretPaths(manifest, places));
  if (!isQuiet) print(`${name} is ready.`);
  return true;
}
