/**
 * The third part of the folder's model. An operator works on a cluster whose network, clocks and members fail, beside a second cluster and
 * a second copy of the folder. The invariants compare each command with the truth, which no command can see whole.
 */
import { errorOf } from '@kv/base';
import { ExitError } from '@kv/ctl/internal';
import { randomFrom } from '@kv/wire/testing';
import { expect } from 'vitest';
import { init } from '../cluster/folder/init.js';
import { issue, renew } from '../cluster/folder/issue.js';
import { add, remove, replace } from '../cluster/folder/membership.js';
import { revoke } from '../cluster/folder/revoke.js';
import { set } from '../cluster/folder/set.js';
import { sync } from '../cluster/folder/sync.js';
import { urlsOf } from '../cluster/model/addresses.js';
import type { Operation } from '../cluster/remote/operate.js';
import { applied } from './cluster-examples.js';
import { revokedIn } from './cluster-links.js';
import { halt, type ModelMachine } from './cluster-machines.js';
import { isCut, isHung, servingIn, SSH, WORKSTATION, type Faults } from './cluster-network.js';
import { UNHEALTHY, World, type Command, type State } from './cluster-world.js';

/** The fixed seeds must reach all of these together, or the invariants would hold without having been tried. */
export const OUTAGE_SITUATIONS = [
  'a stop announces its cost',
  'a restart is refused',
  'a restart rolls through',
  'a recovery is refused',
  'a recovery warns of unseen members',
  'a fork is allowed',
  'a voter that only the leader sees is kept',
  'a removal is refused',
  'another cluster is named',
  'another cluster is evicted',
  'a merge keeps both revocations',
  'a copy that lacks a revocation is kept off a new machine',
  'a wrong clock is named',
  'a certificate from the future is refused',
  'a revocation passes a hung member',
  'a member stays in maintenance',
] as const;

export type OutageSituation = (typeof OUTAGE_SITUATIONS)[number];

export const CHORES = [
  'stop',
  'maintain',
  'start',
  'restart',
  'recover',
  'remove',
  'replace',
  'mistype',
  'renew',
  'revoke',
  'merge',
  'old copy',
] as const;

export type Chore = (typeof CHORES)[number];

const DAY_MS = 86_400_000;
const STRANGER = '10.9.0.1';
const STRANGER_URL = `https://${STRANGER}:2379`;
const START = { type: 'start', waitMs: 0 } as const;

interface Run {
  readonly before: State;
  /** All that the operator has read. */
  readonly output: string;
  readonly isRefused: boolean;
}

const foundings = new Map<number, Promise<State>>();

/** Production has two users. One machine belongs to another cluster, whose member is stopped. */
async function found(size: number): Promise<State> {
  const [world, other] = [await applied(), new World()];
  for (let n = 4; n <= size; n++) {
    await world.run((draft) => add(draft, `m${n}=10.0.0.${n}`));
    await world.run(world.apply());
  }
  for (const name of ['ann', 'bob']) await world.run((draft) => issue(draft, name));
  await other.run((draft) => init(draft, { members: [`m1=${STRANGER}`] }));
  await other.run(other.apply());
  for (const [url, machine] of other.state.machines) world.state.machines.set(url, machine);
  return world.state;
}

const listOf = (machine: ModelMachine | undefined): string[] =>
  revokedIn(machine?.files['revoked.crl']);

class Episode {
  readonly log: string[] = [];
  readonly #world: World;
  readonly #random: (below: number) => number;
  readonly #reached: Set<OutageSituation>;
  readonly #rightMs: number;
  #count = 0;

  constructor(world: World, random: (below: number) => number, reached: Set<OutageSituation>) {
    this.#world = world;
    this.#random = random;
    this.#reached = reached;
    this.#rightMs = world.nowMs;
  }

  async run(chores: readonly Chore[]): Promise<void> {
    for (let step = 1 + this.#random(3); step > 0; step--) {
      this.#break();
      await this.#checkStatus();
      await this.#command(chores);
    }
    await this.#heal();
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random(choices.length)] as T;
  }

  get #members(): { name: string; url: string }[] {
    return this.#world.description.members.map((each) => ({
      name: each.name,
      url: urlsOf(each).clientUrl,
    }));
  }

  /** Replaces the faults with up to three new ones. A member that has crashed stays down. */
  #break(): void {
    const world = this.#world;
    const urls = this.#members.map(({ url }) => url);
    const cuts: [string, string][] = [];
    const hung: string[] = [];
    const offsetsMs: Record<string, number> = {};
    const cut = (url: string, ...others: string[]): void =>
      void cuts.push(...others.map((other): [string, string] => [url, other]));
    world.nowMs = this.#rightMs;
    world.state.faults = undefined;
    const faults: Readonly<Record<string, (url: string) => unknown>> = {
      crashes: (url) => {
        halt(world, url);
      },
      hangs: (url) => hung.push(url),
      'is cut off from its peers': (url) => {
        cut(url, ...urls);
      },
      'is hidden from the workstation': (url) => {
        cut(url, WORKSTATION, SSH);
      },
      'is behind a firewall': (url) => {
        cut(url, WORKSTATION);
      },
      'is cut off from everybody': (url) => {
        cut(url, WORKSTATION, SSH, ...urls);
      },
      'has a slow clock': (url) => (offsetsMs[url] = -2 * DAY_MS),
      'is watched by a workstation with a fast clock': () =>
        (world.nowMs = this.#rightMs + 2 * DAY_MS),
    };
    for (let count = this.#random(4); count > 0; count--) {
      const [{ name, url }, [label, fault]] = [
        this.#pick(this.#members),
        this.#pick(Object.entries(faults)),
      ];
      this.log.push(`${name} ${label}`);
      fault(url);
    }
    const running = hung.filter((url) => world.state.running.has(url));
    world.state.faults = { cuts, hung: running, nowMs: this.#rightMs, offsetsMs } satisfies Faults;
  }

  async #checkStatus(): Promise<void> {
    const world = this.#world;
    const { state } = world;
    const { members, problems, hasQuorum } = await world.status();
    const serving = world.serving();
    if (hasQuorum !== null) expect(hasQuorum, 'the quorum in status').toBe(serving.length > 0);
    for (const [index, { name, url }] of this.#members.entries()) {
      const shown = members[index]?.state;
      const isVisible = !isCut(state, SSH, url) && url !== STRANGER_URL;
      if (shown === 'serving') expect(serving, `status shows ${name} as serving`).toContain(url);
      if (shown === 'stopped')
        expect(state.running.has(url), `status shows ${name} as stopped`).toBe(false);
      if (isVisible && isHung(state, url) && state.members.some((each) => each.name === name))
        expect(shown).toBe('hung');
      if (isVisible && state.faults?.offsetsMs[url] !== undefined) {
        expect(problems.map(({ code }) => code)).toContain('clock');
        this.#reached.add('a wrong clock is named');
      }
    }
  }

  async #command(chores: readonly Chore[]): Promise<void> {
    const world = this.#world;
    const { name, url } = this.#pick(this.#members);
    const some = this.#random(3) === 0 ? undefined : [name];
    const operate = (action: Operation, names: readonly string[] | undefined): Promise<Run> =>
      this.#attempt(
        `${JSON.stringify(action)} ${names?.join() ?? 'all'}`,
        world.operate(action, names),
      );
    const change = async (label: string, command: Command): Promise<Run> => {
      await this.#attempt(label, command);
      return this.#apply({ names: this.#random(3) === 0 ? [name] : [] });
    };
    const commands: Readonly<Record<Chore, () => Promise<unknown>>> = {
      stop: () => operate({ type: 'stop' }, some),
      maintain: async () => {
        await operate({ type: 'stop', isMaintenance: true }, [name]);
        await change('set', (draft) => set(draft, { ETCD_SNAPSHOT_COUNT: String(++this.#count) }));
      },
      start: () => operate(START, some),
      restart: async () => {
        const { isRefused, output } = await operate({ type: 'restart', waitMs: 0 }, some);
        if (!isRefused && world.acts.length > 2) this.#reached.add('a restart rolls through');
        if (isRefused && output.includes('its quorum')) this.#reached.add('a restart is refused');
      },
      recover: () => this.#recover(name, url),
      remove: () => this.#remove(name),
      replace: () => {
        if (this.#random(2) === 0) this.#cut(url, WORKSTATION);
        return this.#replace(name, url, `10.0.1.${++this.#count}`);
      },
      mistype: () => this.#mistype(name, url),
      renew: async () => {
        if (this.#random(2) === 0) world.nowMs = this.#rightMs + 2 * DAY_MS;
        const { output } = await change('renew', renew);
        if (output.includes('is not valid now'))
          this.#reached.add('a certificate from the future is refused');
      },
      revoke: () => this.#revoke(url),
      merge: () => this.#merge(),
      'old copy': () => this.#useOldCopy(name, url),
    };
    await commands[this.#pick(chores)]();
  }

  #cut(url: string, ...others: string[]): void {
    const { state } = this.#world;
    this.log.push(`${url} loses ${others.join(', ')}`);
    const cuts = others.map((other) => [url, other] as const);
    state.faults &&= { ...state.faults, cuts: [...state.faults.cuts, ...cuts] };
  }

  /** Runs a command, and checks what holds for all of them. */
  async #attempt(label: string, command: Command, evicts: boolean = false): Promise<Run> {
    const world = this.#world;
    const { machines, running } = world.state;
    const before = { ...world.state, machines: new Map(machines), running: new Map(running) };
    let isRefused = false;
    const report = await world.run(command).catch((error: unknown) => {
      if (!(error instanceof ExitError)) throw error;
      isRefused = true;
      return error.message;
    });
    const output = [...world.printed, report].join('\n');
    this.log.push(`${label}: ${output.replaceAll('\n', ' ').slice(-400)}`);
    const canRoll = before.members.filter(({ isLearner }) => !isLearner).length > 2;
    const mustPause = !canRoll && world.acts.every(({ type }) => type !== 'stop');
    if (
      servingIn(before).length > 0 &&
      !mustPause &&
      world.trail.some((each) => servingIn(each).length === 0)
    ) {
      expect(world.printed.join('\n'), 'a lost quorum is announced').toMatch(
        /Warning: .* its quorum|second cluster/,
      );
      if (world.acts[0]?.type === 'stop') this.#reached.add('a stop announces its cost');
    }
    for (const [url, was] of before.machines) {
      const is = world.state.machines.get(url);
      if (url === STRANGER_URL) {
        const isTheirs = !was.text.includes(`"clusterId":"${world.description.id}"`);
        if (isTheirs && !evicts) expect(is, 'another cluster keeps its machine').toEqual(was);
        continue;
      }
      expect(listOf(is), 'no revocation is dropped').toEqual(expect.arrayContaining(listOf(was)));
      if (
        was.isInMaintenance !== true ||
        world.acts.some((act) => act.url === url && act.type === 'start')
      )
        continue;
      expect(world.state.running.has(url), 'maintenance lasts').toBe(false);
      if (is?.text !== was.text) this.#reached.add('a member stays in maintenance');
    }
    return { before, output, isRefused };
  }

  #apply(options: Parameters<World['apply']>[0] = {}): Promise<Run> {
    return this.#attempt(
      `apply ${JSON.stringify(options)}`,
      this.#world.apply(options),
      options.evicts,
    );
  }

  async #recover(name: string, url: string): Promise<void> {
    const world = this.#world;
    const allowsFork = this.#random(4) === 0;
    // An operator takes a member that is cut off for the last survivor.
    if (this.#random(2) === 0) this.#cut(url, ...this.#members.map((other) => other.url));
    const { before, output, isRefused } = await this.#attempt(
      `recover ${name}, allowing a fork: ${allowsFork}`,
      world.operate({ ...START, forcesNewCluster: true }, [name], allowsFork),
    );
    if (output.includes('would create a second cluster'))
      this.#reached.add('a recovery is refused');
    for (const other of isRefused ? [] : this.#members) {
      if (other.url === url || !before.running.has(other.url)) continue;
      const responds = !isCut(before, WORKSTATION, other.url) && !isHung(before, other.url);
      const isVisible = responds || !isCut(before, SSH, other.url);
      expect(allowsFork || !isVisible, 'no fork beside a visible member').toBe(true);
      expect(output, 'a possible fork is announced').toMatch(
        new RegExp(`Warning: .*${other.name}`),
      );
      this.#reached.add(isVisible ? 'a fork is allowed' : 'a recovery warns of unseen members');
    }
  }

  async #remove(name: string): Promise<void> {
    const { before, output } = await this.#attempt(`remove ${name}`, (draft) =>
      remove(draft, name),
    );
    if (this.#seesLeader(before))
      expect(output, 'a refusal names the member').not.toContain(UNHEALTHY);
    if (output.includes('its quorum')) this.#reached.add('a removal is refused');
  }

  #seesLeader(state: State): boolean {
    const [leader] = servingIn(state);
    const areClocksRight =
      Object.keys(state.faults?.offsetsMs ?? {}).length === 0 &&
      !this.log.some((line) => line.startsWith('renew'));
    return leader !== undefined && !isCut(state, WORKSTATION, leader) && areClocksRight;
  }

  async #replace(name: string, url: string, host: string): Promise<boolean> {
    const { before, output, isRefused } = await this.#attempt(`replace ${name}=${host}`, (draft) =>
      replace(draft, `${name}=${host}`),
    );
    if (servingIn(before).includes(url)) expect(isRefused, 'a healthy voter is kept').toBe(true);
    if (output.includes('cannot reach it'))
      this.#reached.add('a voter that only the leader sees is kept');
    return !isRefused;
  }

  /** The operator gives a replacement the other cluster's machine, and follows the advice of `replace`. */
  async #mistype(name: string, url: string): Promise<void> {
    halt(this.#world, url);
    if (!(await this.#replace(name, url, STRANGER))) return;
    const { output } = await this.#apply({ names: [name], setsAside: true });
    if (output.includes('another cluster')) this.#reached.add('another cluster is named');
    if (this.#random(2) === 0) return;
    const { isRefused } = await this.#apply({ names: [name], setsAside: true, evicts: true });
    if (!isRefused) this.#reached.add('another cluster is evicted');
  }

  async #revoke(hanging: string): Promise<void> {
    const world = this.#world;
    const { state } = world;
    if (state.faults && state.running.has(hanging) && this.#random(2) === 0) {
      this.log.push(`${hanging} hangs`);
      state.faults = { ...state.faults, hung: [...state.faults.hung, hanging] };
    }
    await this.#attempt('revoke', (draft) => revoke(draft, 'ann'));
    const { before, output } = await this.#apply();
    const serving = servingIn(before);
    if (
      !output.includes('HANGS') ||
      output.includes('no machine was changed') ||
      /restarts|starts[:.]/.test(output)
    )
      return;
    if (serving.length === 0) return;
    for (const url of serving)
      expect(listOf(world.state.machines.get(url)), 'a hung member holds nobody up').toEqual(
        world.description.revoked,
      );
    this.#reached.add('a revocation passes a hung member');
  }

  /** Two branches each revoke a user. The merge joins the descriptions, and takes our side of the other files. */
  async #merge(): Promise<void> {
    const world = this.#world;
    const files = new Map(world.state.files);
    await this.#attempt('revoke on their branch', (draft) => revoke(draft, 'ann'));
    const theirs = world.description;
    world.state = { ...world.state, files };
    await this.#attempt('revoke on our branch', (draft) => revoke(draft, 'bob'));
    const ours = world.description;
    const revoked = [...new Set([...(ours.revoked ?? []), ...(theirs.revoked ?? [])])];
    files.set('cluster.json', JSON.stringify({ ...ours, revoked }));
    if ((await this.#apply()).isRefused) return;
    for (const { url } of world.acts)
      expect(listOf(world.state.machines.get(url)), 'a merge loses no revocation').toEqual(
        expect.arrayContaining(revoked),
      );
    this.#reached.add('a merge keeps both revocations');
  }

  /** A colleague applies a revocation. The operator, whose copy lacks it, installs only a new machine, which has no list to compare with. */
  async #useOldCopy(name: string, url: string): Promise<void> {
    const world = this.#world;
    const files = new Map(world.state.files);
    await this.#attempt('revoke in the other copy', (draft) => revoke(draft, 'bob'));
    await this.#apply();
    world.state = { ...world.state, files };
    halt(world, url);
    if (!(await this.#replace(name, url, `10.0.2.${++this.#count}`))) return;
    const { before, output } = await this.#apply({ names: [name] });
    const known = this.#members.flatMap((each) =>
      isCut(before, SSH, each.url) || each.url === STRANGER_URL
        ? []
        : listOf(before.machines.get(each.url)),
    );
    for (const act of world.acts)
      expect(
        listOf(world.state.machines.get(act.url)),
        'a new machine gets every revocation',
      ).toEqual(expect.arrayContaining(known));
    if (output.includes('lacks revocations'))
      this.#reached.add('a copy that lacks a revocation is kept off a new machine');
  }

  /** No refusal may be a dead end: once the faults are gone, the remedies that the commands print lead back to a healthy cluster. */
  async #heal(): Promise<void> {
    const world = this.#world;
    this.log.push('all faults end');
    world.state.faults = undefined;
    world.nowMs = this.#rightMs + 3 * DAY_MS;
    for (const { name } of this.#members)
      await this.#attempt(`start ${name}`, world.operate(START, [name]));
    expect(world.serving().length, 'starting the members brings the quorum back').toBeGreaterThan(
      0,
    );
    const { problems } = await world.status();
    if (
      problems.some(({ code }) => code === 'folder-ahead') ||
      this.log.some((line) => line.includes('other copy'))
    )
      await this.#attempt('sync', sync);
    for (let round = 0; round < 8; round++) {
      const evicted = world.description.members.filter(({ isEvicted }) => isEvicted);
      const { output, isRefused } = await this.#apply({ setsAside: true, evicts: true });
      const serials = [...output.matchAll(/--serial (\w+)/g)].map(([, serial = '']) => serial);
      const held = /cluster start prod ([^`]+)`/.exec(output)?.[1]?.split(' ') ?? [];
      if (held.length > 0) await this.#attempt('start', world.operate(START, held));
      if (serials.length > 0)
        await this.#attempt('revoke --serial', (draft) => revoke(draft, undefined, serials));
      else if (!isRefused && evicted[0] !== undefined)
        await this.#attempt('replace', (draft) => replace(draft, evicted[0]?.name ?? ''));
      else break;
    }
    expect((await world.status()).problems, 'the cluster is healthy again').toEqual([]);
  }
}

/** Resolves with the situations that the run has reached. Each episode begins with a healthy cluster of three or five members. */
export async function runOutages(
  seed: number,
  episodes: number,
  chores: readonly Chore[] = CHORES,
): Promise<ReadonlySet<OutageSituation>> {
  const random = randomFrom(seed);
  const reached = new Set<OutageSituation>();
  for (let count = 0; count < episodes; count++) {
    const size = random(4) === 0 ? 5 : 3;
    const founding = foundings.get(size) ?? found(size);
    foundings.set(size, founding);
    const world = new World();
    world.state = structuredClone(await founding);
    const episode = new Episode(world, random, reached);
    try {
      await episode.run(chores);
    } catch (cause) {
      const steps = episode.log.join('\n');
      throw new Error(
        `seed ${seed} has failed in episode ${count} with "${errorOf(cause).message}" after:\n${steps}`,
        { cause },
      );
    }
  }
  return reached;
}
