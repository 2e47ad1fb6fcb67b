/** The machines of a `World`. Each gathers facts for the real plan, and carries it out in the steps of the real install. */
import { join } from 'node:path';
import { readMemberCopy } from '../cluster/machine/member-copy.js';
import { listedMembers } from '../cluster/machine/probes.js';
import type { Consent } from '../cluster/model/action.js';
import { parseEnv } from '../cluster/model/env-file.js';
import {
  haveSameToken,
  installedText,
  parseInstalled,
  recordOf,
} from '../cluster/model/installed.js';
import type { Peer } from '../cluster/model/machine-report.js';
import type { MemberCopy } from '../cluster/model/member-copy.js';
import { REVOKED_FILE } from '../cluster/model/member-folder.js';
import type { Places } from '../cluster/model/places.js';
import { problem } from '../cluster/model/problem.js';
import { LABEL_VARIABLE } from '../cluster/model/settings.js';
import type { Facts } from '../cluster/plan/facts.js';
import { planMember, type Steps } from '../cluster/plan/member-plan.js';
import type { Contents } from './cluster-backups.js';
import { areLinked, tlsOf, type Tls } from './cluster-links.js';
import { areConnected, isTimely } from './cluster-network.js';
import type { World } from './cluster-world.js';

export const PLACES: Places = {
  files: '/etc/etcd',
  settings: '/etc/default/etcd',
  data: '/var/lib/etcd',
  control: '/run/etcd',
};

interface Data {
  readonly label: string | undefined;
  /** A founder that still waits has none. */
  readonly wal?: { readonly etcdId: string; readonly memberId: bigint };
}

export interface ModelMachine {
  /** The text of the installed settings. */
  readonly text: string;
  /** The installed files by their names, as a draft has them. */
  readonly files: Readonly<Record<string, string>>;
  /** What `World.changes` was for the folder that it has. */
  readonly changes: readonly string[];
  readonly data?: Data | undefined;
  readonly setAside: readonly Data[];
  readonly isRestartDue?: boolean;
  /** Whether its member runs, but has no cluster yet. */
  readonly isWaiting?: boolean;
  readonly isInMaintenance?: boolean;
}

const EMPTY: ModelMachine = { text: '', files: {}, changes: [], setAside: [] };

const bytesOf = (name: string, text: string): Buffer =>
  Buffer.from(text, name === REVOKED_FILE ? 'base64' : 'utf8');

export function copyOf(world: World, name: string): MemberCopy {
  const { files } = world.state;
  return readMemberCopy(name, {
    read(file) {
      const text = files.get(`${name}/${file}`);
      return text === undefined ? undefined : bytesOf(file, text);
    },
    has: (file) => files.has(`${name}/${file}`),
  });
}

/** `after` has the files that are about to be installed. */
export function votersOf(world: World, url: string, after?: Tls): Peer[] {
  const { running, members } = world.state;
  const serving = world.serving();
  return members
    .filter(({ isLearner }) => !isLearner)
    .map(({ name, clientUrls: [other = ''] }) => {
      const [isSelf, tls] = [other === url, running.get(other)];
      const serves = serving.includes(other) && (isSelf || areConnected(world.state, url, other));
      const isCut =
        after &&
        serves &&
        !isSelf &&
        !(areLinked(after, tls) && isTimely(world.state, other, after));
      return {
        name,
        isSelf,
        problem: serves ? undefined : 'not ready',
        problemAfter: isCut ? 'cut' : undefined,
      };
    });
}

export function factsOf(world: World, copy: MemberCopy): Facts {
  const { machines, running, members, token } = world.state;
  const url = copy.manifest.clientUrl;
  const {
    text,
    files,
    data,
    setAside,
    isRestartDue = false,
    isWaiting = false,
    isInMaintenance = false,
  } = machines.get(url) ?? EMPTY;
  const [holding, hasWal] = [data ? [PLACES.data] : [], data?.wal !== undefined];
  const others = members.filter(
    ({ clientUrls: [other = ''] }) => other !== url && running.has(other),
  );
  return {
    places: PLACES,
    installed: parseInstalled(text, PLACES),
    data: {
      dir: PLACES.data,
      folders: [PLACES.data],
      holding,
      hasWal,
      hasMemberData: data !== undefined,
      label: data?.label,
      etcdId: data?.wal?.etcdId,
      setAsideLabels: setAside.map(({ label }) => label),
      installedHolding: holding,
      installedHasWal: hasWal,
    },
    programs: world.programs,
    files: new Map(
      Object.entries(files).map(([name, content]) => [
        join(PLACES.files, name),
        bytesOf(name, content),
      ]),
    ),
    hasSettings: text !== '',
    isRunning: running.has(url) || isWaiting,
    isReady: world.serving().includes(url),
    isLeader: world.serving()[0] === url,
    isRestartDue,
    isInMaintenance,
    runsWithData: running.has(url),
    storeBytes: 1_000_000,
    voters: running.has(url)
      ? votersOf(
          world,
          url,
          tlsOf((file) => world.read(`${copy.folder}/${file}`)),
        )
      : [],
    oldMembers:
      copy.settings.get('ETCD_INITIAL_CLUSTER_TOKEN') === token
        ? []
        : others.map(({ name }) => name),
    foreignFiles: [],
    isUnitChanged: false,
    obstacles: [],
    occupied: [],
    warnings: [],
  };
}

export function update(world: World, url: string, change: Partial<ModelMachine>): void {
  const { machines } = world.state;
  machines.set(url, { ...(machines.get(url) ?? EMPTY), ...change });
}

/** The model's member reads its files for TLS again as soon as they change. */
function loadTls(world: World, url: string): void {
  const { machines, running } = world.state;
  running.set(
    url,
    tlsOf((name) => machines.get(url)?.files[name] ?? ''),
  );
}

function restoredBy(world: World, { text, files }: ModelMachine): Contents & { id?: string } {
  const settings = parseEnv(text);
  const [from = '', id, at = '', bump] = ['FROM', 'HISTORY', 'AT', 'BUMP_REVISION'].map((name) =>
    settings.get(`ETCD_INITIAL_RESTORE_${name}`),
  );
  if (from === '') return { site: world.site, revision: 1 };
  const history = world.state.backups.get(from)?.find((each) => each.id === id);
  const source = history
    ? { ...history, revision: Number(at.replace('entry:', '')) }
    : (JSON.parse(files[from.replace(`${PLACES.files}/`, '')] ?? '') as Contents);
  return { ...source, revision: source.revision + Number(bump) };
}

/** Lets the member join the running cluster, or founds a new one once all founders wait. */
function findCluster(world: World, url: string, machine: ModelMachine): void {
  const { state } = world;
  const settings = parseEnv(machine.text);
  const token = settings.get('ETCD_INITIAL_CLUSTER_TOKEN') ?? '';
  const waiting = [...state.machines].flatMap(([at, { isWaiting, text }]) => {
    const installed = parseInstalled(text, PLACES);
    return isWaiting === true && installed && haveSameToken(installed.settings, settings)
      ? [{ at, installed }]
      : [];
  });
  if (token !== state.token) {
    const founders = listedMembers(settings).map(({ text }) => text);
    if (
      !founders.every((each) =>
        waiting.some(({ installed }) => installed.manifest.peerUrl === each),
      )
    )
      return;
    world.found(token, founders, restoredBy(world, machine));
  } else if (!state.running.has(url) && world.serving().length === 0) return;
  for (const { at, installed } of waiting) {
    const { name, peerUrl } = installed.manifest;
    const member = state.members.find(({ peerUrls }) => peerUrls.includes(peerUrl));
    if (member === undefined) continue;
    state.members = state.members.map((each) =>
      each === member ? { ...member, name, clientUrls: [at], isLearner: false } : each,
    );
    const wal = { etcdId: state.etcdId, memberId: member.id };
    update(world, at, {
      isWaiting: false,
      data: { label: installed.settings.get(LABEL_VARIABLE), wal },
    });
    loadTls(world, at);
  }
}

/** Starts the installed member. One that the cluster no longer has exits at once. */
export function boot(world: World, url: string): void {
  const { machines, members, etcdId } = world.state;
  const machine = machines.get(url);
  if (machine === undefined || machine.text === '' || machine.isInMaintenance === true) return;
  const label = parseEnv(machine.text).get(LABEL_VARIABLE);
  const { wal } = machine.data ?? {};
  if (machine.data && machine.data.label !== label) return;
  if (wal === undefined) update(world, url, { isWaiting: true, data: { label } });
  else if (wal.etcdId === etcdId && members.some(({ id }) => id === wal.memberId))
    loadTls(world, url);
  else return;
  findCluster(world, url, machine);
}

export function halt(world: World, url: string): void {
  const { running, faults } = world.state;
  running.delete(url);
  if (faults) world.state.faults = { ...faults, hung: faults.hung.filter((each) => each !== url) };
  if (world.state.machines.has(url)) update(world, url, { isWaiting: false });
}

function vacate(world: World, url: string, { copy }: Steps): void {
  halt(world, url);
  world.endStep();
  const { text, data, setAside } = world.state.machines.get(url) ?? EMPTY;
  // A replacement has the label of the data that it leaves behind, so only a cancelled restore brings data back.
  const changesCluster = !haveSameToken(parseEnv(text), copy.settings);
  const back = setAside.findLast(
    ({ label, wal }) => changesCluster && wal && label === copy.settings.get(LABEL_VARIABLE),
  );
  update(world, url, {
    data: back,
    setAside: [...setAside.filter((each) => each !== back), ...(data ? [data] : [])],
  });
  world.endStep();
}

export function install(world: World, name: string, consent: Consent): void {
  const given = copyOf(world, name);
  const facts = factsOf(world, given);
  const steps = planMember(given, facts, consent);
  const { copy, summary } = steps;
  const url = copy.manifest.clientUrl;
  const refusal = summary.refusals[0] ?? summary.quorumCost?.message;
  if (refusal !== undefined) throw problem('refused', refusal);
  if (!steps.keepsData) vacate(world, url, steps);
  if (steps.needsRestart) update(world, url, { isRestartDue: true });
  world.endStep();
  const names = [...copy.files.keys(), ...(copy.snapshot ? [copy.snapshot] : [])];
  const files = Object.fromEntries(names.map((file) => [file, world.read(`${name}/${file}`)]));
  update(world, url, { files: { ...world.state.machines.get(url)?.files, ...files } });
  if (world.state.running.has(url)) loadTls(world, url);
  world.endStep();
  const text = installedText(recordOf(copy, facts.installed, world.programs), copy.text);
  update(world, url, { text, changes: world.changes });
  world.endStep();
}

export function start(world: World, url: string): boolean {
  const { isRestartDue, isWaiting } = world.state.machines.get(url) ?? EMPTY;
  if (isRestartDue === true || isWaiting === true || !world.state.running.has(url)) {
    halt(world, url);
    world.endStep();
    boot(world, url);
    world.endStep();
    update(world, url, { isRestartDue: false });
    world.endStep();
  }
  return world.serving().includes(url);
}
