/** The machines of a `World` as the workstation reaches them. Like a real one, each knows only what it can see itself. */
import type { Action, Outcome } from '../cluster/model/action.js';
import { parseInstalled } from '../cluster/model/installed.js';
import type { Condition, InstalledReport } from '../cluster/model/machine-report.js';
import { parseManifest, REVOKED_FILE } from '../cluster/model/member-folder.js';
import { problem } from '../cluster/model/problem.js';
import { planMember } from '../cluster/plan/member-plan.js';
import { worded, type Host } from '../cluster/remote/host.js';
import { revokedIn } from './cluster-links.js';
import {
  copyOf,
  factsOf,
  halt,
  install,
  PLACES,
  start,
  update,
  votersOf,
} from './cluster-machines.js';
import { isCut, isHung, SSH, validityOf } from './cluster-network.js';
import type { World } from './cluster-world.js';

function conditionOf(world: World, url: string): Condition | undefined {
  const { state } = world;
  if (state.machines.get(url)?.isWaiting === true)
    return { state: 'waiting', reason: 'no cluster' };
  if (!state.running.has(url)) return undefined;
  if (isHung(state, url)) return { state: 'silent', reason: 'no response' };
  return world.serving().includes(url)
    ? { state: 'ready' }
    : { state: 'unhealthy', reason: 'no leader' };
}

function reportOn(world: World, url: string): InstalledReport | undefined {
  const machine = world.state.machines.get(url);
  const installed = machine && parseInstalled(machine.text, PLACES);
  if (machine === undefined || installed === undefined) return undefined;
  const { name, clusterId, version, ancestry, contents, dataId, peerUrl, programs } =
    installed.manifest;
  const condition = conditionOf(world, url);
  return {
    ...{ name, clusterId, version, contents, dataId, peerUrl, programs, condition },
    lastChange: ancestry?.at(-1),
    isEdited: installed.isEdited,
    isRestartDue: machine.isRestartDue === true,
    isRunning: condition !== undefined,
    isInMaintenance: machine.isInMaintenance === true,
    hasData: machine.data?.wal !== undefined,
    isLeader: world.serving()[0] === url,
    voters: votersOf(world, url),
    certificate: validityOf(machine.files['member.crt'] ?? ''),
    revoked: revokedIn(machine.files[REVOKED_FILE]),
    problems: [],
  };
}

/** The survivor looks only for the members that it can reach. The model then forgets the others, which would be a second cluster. */
function forceNewCluster(world: World, url: string): void {
  const { state } = world;
  const others = [...state.running.keys()].filter((each) => each !== url);
  const memberId = state.machines.get(url)?.data?.wal?.memberId;
  if (!state.members.some(({ id }) => id === memberId)) throw problem('refused', 'it has no data');
  if (world.serving().includes(url)) throw problem('refused', 'it has its quorum');
  if (others.some((each) => !isCut(state, url, each)))
    throw problem('refused', 'other members are still running');
  for (const each of state.machines.keys()) halt(world, each);
  state.members = state.members.filter(({ id }) => id === memberId);
}

function perform(world: World, name: string, url: string, action: Action): Outcome {
  const isHeld = world.state.machines.get(url)?.isInMaintenance === true;
  switch (action.type) {
    case 'stop':
    case 'wipe':
    case 'uninstall':
      halt(world, url);
      if (action.type !== 'stop')
        update(world, url, action.type === 'wipe' ? { data: undefined } : { text: '' });
      else if (action.isMaintenance === true) update(world, url, { isInMaintenance: true });
      world.endStep();
      return action.type === 'uninstall' ? 'uninstalled' : 'stopped';
    case 'start':
      if (action.forcesNewCluster === true) forceNewCluster(world, url);
      update(world, url, { isInMaintenance: false });
      break;
    case 'restart':
      update(world, url, { isRestartDue: true });
      break;
    case 'install':
      install(world, name, action);
  }
  if (isHeld && action.type !== 'start') return 'in-maintenance';
  const isReady = start(world, url);
  if (isHung(world.state, url)) throw problem('not-ready', `${name} is not ready yet: no response`);
  return isReady ? 'ready' : 'waiting';
}

export function hostOf(world: World, name: string): Host {
  const { clientUrl: url, clusterId } = parseManifest(world.read(`${name}/member.json`), name);
  const reader = { dir: 'prod', name, isRemote: true };
  const overSsh = <T>(work: () => T): Promise<T> =>
    worded(reader, () => {
      if (isCut(world.state, SSH, url)) throw problem('unreachable', `ssh cannot reach ${url}`);
      return Promise.resolve(work());
    });
  return {
    place: new URL(url).hostname,
    reader,
    observe: () =>
      overSsh(() => {
        const { faults } = world.state;
        const wallMs = faults ? faults.nowMs + (faults.offsetsMs[url] ?? 0) : world.nowMs;
        const report = {
          format: 1,
          wallMs,
          programs: world.programs,
          member: reportOn(world, url),
        } as const;
        return { report, clockOffsetMs: wallMs - world.nowMs };
      }),
    plan: (consent) =>
      overSsh(() => {
        const copy = copyOf(world, name);
        return planMember(copy, factsOf(world, copy), consent).summary;
      }),
    act: (action) =>
      overSsh(() => {
        const occupant = reportOn(world, url);
        if (
          action.type !== 'install' &&
          (occupant?.clusterId !== clusterId || occupant.name !== name)
        )
          throw problem('other-member', `this machine does not have ${name}`);
        world.acts.push({ name, url, type: action.type });
        return perform(world, name, url, action);
      }),
    // The model of disasters has the copies. See `cluster-disasters.ts`.
    inspectDisk: () => overSsh(() => null),
    inspectBackup: () => overSsh(() => ({ histories: [], records: [] })),
    exportCopy: () => Promise.reject(new Error('this model has no copies')),
    logs: () => Promise.resolve(),
    [Symbol.asyncDispose]: () => Promise.resolve(),
  };
}
