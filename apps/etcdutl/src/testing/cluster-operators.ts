/**
 * The second part of the folder's model. Two operators with their own copies change a cluster through `apply`, beside a staging cluster. Any
 * step of any command may be its last.
 */
import { ExitError } from '@kv/ctl/internal';
import { randomFrom } from '@kv/wire/testing';
import { expect } from 'vitest';
import { splitBundle } from '../cluster/certificates/index.js';
import { init } from '../cluster/folder/init.js';
import { issue, renew } from '../cluster/folder/issue.js';
import { add, remove, replace } from '../cluster/folder/membership.js';
import { cancelRestore } from '../cluster/folder/prepared-restore.js';
import { replaceCa } from '../cluster/folder/replace-ca.js';
import type { RestoreOptions } from '../cluster/folder/restore.js';
import { revoke } from '../cluster/folder/revoke.js';
import { set } from '../cluster/folder/set.js';
import { sync } from '../cluster/folder/sync.js';
import { parseEnv } from '../cluster/model/env-file.js';
import { LABEL_VARIABLE } from '../cluster/model/settings.js';
import { revokedIn } from './cluster-links.js';
import { boot, halt, type ModelMachine } from './cluster-machines.js';
import { checkWrites, INIT } from './cluster-model.js';
import { servingIn } from './cluster-network.js';
import { restore } from './cluster-restore.js';
import { World, type Command, type State } from './cluster-world.js';

/** The fixed seeds must reach all of these together, or the invariants would hold without having been tried. */
export const SITUATIONS = [
  'a diverged copy is refused',
  'an edit is installed',
  'a secret changes',
  'a new ancestry takes a change back',
  'a revocation is installed',
  'a copy that lacks a revocation is refused',
  'a restart that would cost the quorum is refused',
  'a command on the folder is interrupted',
  'an apply is interrupted',
  'a backup is restored',
  'a snapshot is restored',
  'a restored cluster is restored again',
  'production is restored beside staging',
  'a clone is founded',
  'all CAs are replaced at once',
] as const;

export type Situation = (typeof SITUATIONS)[number];

const SECRET = 'hunter';
const STAGING_MEMBERS = ['m1=10.9.0.1', 'm2=10.9.0.2', 'm3=10.9.0.3'];

/** What was true when a restore was prepared. */
interface Preparation {
  /** The highest revision that clients had seen. */
  readonly seen: number;
  /** Whether the folder knew where the lost cluster had its backup. */
  readonly couldKnow: boolean;
  readonly report: string;
  readonly situations: readonly Situation[];
}

const settingsOf = (machine: ModelMachine | undefined): ReadonlyMap<string, string> =>
  parseEnv(machine?.text ?? '');

const shareCa = (a: string = '', b: string = ''): boolean =>
  splitBundle(a).some((each) => b.includes(each));

class Operators {
  readonly reached = new Set<Situation>();
  /** The commands and their outcomes, for the message of a failure. */
  readonly log: string[] = [];
  readonly #world = new World();
  readonly #random: (below: number) => number;
  readonly #preparations = new Map<string, Preparation>();
  /** The copy of the folder that is not in use. */
  #otherCopy = new Map<string, string>();
  #staging: World | undefined;
  /** The cluster that clients have last used, and where it writes its backup. */
  #served = { token: '', revision: 0, target: '', isRestored: false };
  #snapshot = '';
  #count = 0;

  constructor(seed: number) {
    this.#random = randomFrom(seed);
  }

  async begin(): Promise<void> {
    await this.#world.run(INIT);
    await this.#applyFully();
    this.#serve();
    this.#shareCopy();
  }

  async step(): Promise<void> {
    const world = this.#world;
    const n = ++this.#count;
    const member = `m${1 + this.#random(3)}`;
    const change =
      (label: string, command: Command, mayBegin = false) =>
      async (): Promise<void> => {
        await this.#attempt(label, command, mayBegin);
        if (this.#random(4) > 0) await this.#apply();
      };
    const edit = async (): Promise<void> => {
      this.log.push(`edit ${member}`);
      world.edit(member, `ETCD_BACKUP_KEEP=${n}`);
      await this.#apply();
    };
    const switchCopy = (): void => {
      this.#switchCopy();
    };
    const chores: (() => void | Promise<void>)[] = [
      change('set', (draft) => set(draft, { ETCD_SNAPSHOT_COUNT: String(n) })),
      change('set a secret', (draft) => set(draft, { AWS_SECRET_ACCESS_KEY: SECRET + String(n) })),
      change('issue', (draft) => issue(draft, 'app', { prefixes: ['/app/'] })),
      change('renew', renew),
      change(`revoke ${member}`, (draft) => revoke(draft, member)),
      change('revoke a user', (draft) => revoke(draft, world.description.users.at(-1))),
      change('sync', sync, true),
      change('replace-ca', (draft) => replaceCa(draft, { areUsersUpdated: true })),
      change('replace-ca --at-once', (draft) => replaceCa(draft, { isAtOnce: true }), true),
      change('add or remove', (draft) =>
        world.description.members.length > 3 ? remove(draft, 'm4') : add(draft, `m4=host${n}`),
      ),
      edit,
      switchCopy,
      switchCopy,
      () => {
        this.#shareCopy();
      },
      async () => {
        world.stop(member);
        await this.#attempt(`replace ${member}`, (draft) => replace(draft, member));
        await this.#apply({ setsAside: true });
      },
      async () => {
        // The machine is down during an upgrade, so the operator names the others.
        world.stop(member);
        world.programs = `release ${n}`;
        await this.#apply({
          names: world.description.members
            .map(({ name }) => name)
            .filter((name) => name !== member),
        });
      },
      () => this.#applyFully(),
      () => this.#recover(),
      () => this.#stage(),
      async () => {
        await this.#stage(false);
        await this.#recover();
      },
      () => this.#diverge(edit),
      () => this.#diverge(change('revoke root', (draft) => revoke(draft, 'root'))),
    ];
    await chores[this.#random(chores.length)]?.();
    // Members that were stopped come back, as after a reboot.
    for (const url of world.state.machines.keys()) boot(world, url);
    this.#serve();
  }

  /** Both operators change the same folder, so that the counter cannot tell their copies apart. The second one may then insist. */
  async #diverge(first: () => Promise<void>): Promise<void> {
    this.#shareCopy();
    await first();
    this.#switchCopy();
    await this.#attempt('set', (draft) =>
      set(draft, { ETCD_SNAPSHOT_COUNT: String(++this.#count) }),
    );
    await this.#apply();
    if (this.#random(3) === 0) return;
    await this.#attempt('sync', sync, true);
    await this.#applyFully();
  }

  #switchCopy(): void {
    const { state } = this.#world;
    this.log.push('the other operator takes over');
    this.#world.state = { ...state, files: this.#otherCopy };
    this.#otherCopy = state.files;
  }

  #shareCopy(): void {
    this.log.push('the other operator gets this copy');
    this.#otherCopy = new Map(this.#world.state.files);
  }

  /** Resolves with the report or the refusal, once `check` has seen every step. An interruption may then take the last steps back. */
  async #attempt(
    label: string,
    command: Command,
    mayBegin: boolean = false,
    check: (outcome: string) => void = () => undefined,
  ): Promise<string> {
    const world = this.#world;
    const before = new Map(world.state.files);
    world.mayBegin = mayBegin;
    world.nowMs += 3_600_000;
    const outcome = await world.run(command).catch((error: unknown) => {
      if (error instanceof ExitError) return `Refused: ${error.message}`;
      throw error;
    });
    this.log.push(
      `${label}: ${outcome.slice(0, outcome.startsWith('Refused') ? 300 : 40).replaceAll('\n', ' ')}`,
    );
    checkWrites(before, world.trail);
    check(outcome);
    if (world.trail.length === 0 || this.#random(4) > 0) return outcome;
    const step = this.#random(world.trail.length);
    this.log.push(`  interrupted after step ${step + 1} of ${world.trail.length}`);
    this.reached.add(
      label === 'apply' ? 'an apply is interrupted' : 'a command on the folder is interrupted',
    );
    world.state = world.trail[step] ?? world.state;
    return 'Interrupted';
  }

  #apply(options: Parameters<World['apply']>[0] = {}): Promise<string> {
    const world = this.#world;
    const before = {
      ...world.state,
      machines: new Map(world.state.machines),
      running: new Map(world.state.running),
    };
    return this.#attempt('apply', world.apply(options), false, (outcome) => {
      expect([...world.printed, outcome].join('\n')).not.toMatch(/hunter|PRIVATE KEY|AGE-SECRET/);
      if (outcome.includes('no machine was changed'))
        expect(world.state.machines).toEqual(before.machines);
      if (outcome.includes('does not descend')) this.reached.add('a diverged copy is refused');
      if (outcome.includes('valid again') && !/descend|older copy/.test(outcome))
        this.reached.add('a copy that lacks a revocation is refused');
      if (outcome.includes('its quorum'))
        this.reached.add('a restart that would cost the quorum is refused');
      this.#checkQuorum(before);
      for (const [url, machine] of world.state.machines)
        this.#checkMachine(before.machines.get(url), machine);
    });
  }

  /** Repeats `apply` after an interruption, and follows the advice of a refusal that has a command. */
  async #applyFully(setsAside: boolean = false): Promise<string> {
    for (let round = 0; ; round++) {
      const outcome = await this.#apply({ setsAside });
      const serials = [...outcome.matchAll(/--serial (\w+)/g)].map(([, serial = '']) => serial);
      if (serials.length > 0 && round < 4)
        await this.#attempt('revoke --serial', (draft) => revoke(draft, undefined, serials));
      else if (outcome !== 'Interrupted') return outcome;
    }
  }

  #checkQuorum(before: State): void {
    const voters = before.members.filter(({ isLearner }) => !isLearner);
    // Two voters cannot restart without a pause.
    if (servingIn(before).length === 0 || voters.length < 3) return;
    // `replace-ca --at-once` has announced its downtime.
    if ([...before.running.values()].some(({ ca }) => !shareCa(ca, this.#world.read('m1/ca.crt'))))
      return;
    const lost = this.#world.trail.findIndex((state) => servingIn(state).length === 0);
    expect(lost, 'the step of apply that loses the quorum').toBe(-1);
  }

  #checkMachine(before: ModelMachine | undefined, after: ModelMachine): void {
    if (before === undefined || before.text === '' || before === after) return;
    const [old, now] = [settingsOf(before), settingsOf(after)];
    const section = new RegExp(`^${now.get('ETCD_NAME') ?? ''} on .*(\n  .*)*`, 'm');
    const plan = section.exec(this.#world.printed.join('\n'))?.[0] ?? '';
    for (const name of new Set([...old.keys(), ...now.keys()])) {
      if (name === LABEL_VARIABLE || old.get(name) === now.get(name)) continue;
      const isSecret = now.get(name)?.includes(SECRET) === true;
      expect(plan).toContain(`${name} changes from`);
      if (name.startsWith('ETCD_')) expect(plan).toContain(` to ${now.get(name) ?? 'unset'}`);
      if (isSecret) this.reached.add('a secret changes');
      if (name === 'ETCD_BACKUP_KEEP' && now.has(name)) this.reached.add('an edit is installed');
    }
    const lacking = before.changes.filter((each) => !after.changes.includes(each));
    if (lacking.length > 0) {
      const hasBegun = after.changes.some(
        (each) => each.startsWith('began') && !before.changes.includes(each),
      );
      expect(hasBegun, `a copy without the changes ${lacking.join()} is installed`).toBe(true);
      this.reached.add('a new ancestry takes a change back');
    }
    const [was = [], is = []] = [before, after].map(({ files }) => revokedIn(files['revoked.crl']));
    // The certificates of a CA that is no longer trusted need no revocation.
    if (!shareCa(before.files['ca.crt'], after.files['ca.crt']))
      this.reached.add('all CAs are replaced at once');
    else expect(is, 'the revoked certificates').toEqual(expect.arrayContaining(was));
    if (is.every((each) => was.includes(each))) return;
    expect(plan).toContain('revoked certificates grows');
    this.reached.add('a revocation is installed');
  }

  /** Clients use the cluster if it serves, and notice what a new one was restored from. */
  #serve(): void {
    const world = this.#world;
    const { token = '', revision, origin, machines } = world.state;
    const [leader] = world.serving();
    if (leader === undefined) return;
    const preparation = this.#preparations.get(token);
    if (token !== this.#served.token && preparation !== undefined) {
      expect(origin?.site, 'the source of the restored data').toBe('prod');
      if (preparation.couldKnow)
        expect(revision, 'the first revision').toBeGreaterThan(preparation.seen);
      expect(preparation.report).toContain(`If clients may have seen one above ${revision},`);
      for (const each of preparation.situations) this.reached.add(each);
    }
    const target = settingsOf(machines.get(leader)).get('ETCD_BACKUP_DIR') ?? '';
    // A busy cluster passes the usual bump of a billion.
    world.write(target, this.#random(3) === 0 ? 1_500_000_000 : 1000, this.#random(1000));
    this.#served = {
      token,
      target,
      revision: world.state.revision,
      isRestored: preparation !== undefined,
    };
    if (this.#snapshot === '' || this.#random(10) === 0)
      this.#snapshot = JSON.stringify({ site: 'prod', revision: world.state.revision });
    const stagingTarget = this.#staging?.description.backup?.target;
    if (stagingTarget !== undefined) this.#staging?.write(stagingTarget, 50);
  }

  /** All members stop, and the operator restores with the copy at hand. */
  async #recover(): Promise<void> {
    const world = this.#world;
    for (const url of world.state.machines.keys()) halt(world, url);
    const isSnapshot = this.#random(2) === 0;
    let options: RestoreOptions = isSnapshot ? { isSnapshot, from: this.#snapshot } : {};
    for (let round = 0; round < 5; round++) {
      let outcome = await this.#prepare(options);
      if (outcome.startsWith('The restore is prepared')) outcome = await this.#applyFully(true);
      const seenRevision = /--seen-revision (\d+)/.exec(outcome)?.[1];
      if (outcome.includes('beside it'))
        options = { ...options, backup: `/backup${++this.#count}` };
      else if (seenRevision !== undefined)
        options = { ...options, seenRevision: Number(seenRevision) };
      else if (outcome !== 'Interrupted') break;
    }
    if (world.serving().length > 0) return;
    await this.#attempt('restore --cancel', cancelRestore);
  }

  #prepare(options: RestoreOptions): Promise<string> {
    const world = this.#world;
    const { revision: seen, target, isRestored } = this.#served;
    const { backup, beforeRestore } = world.description;
    const isShared =
      world.state.backups.get(target)?.some(({ site }) => site === 'staging') === true;
    const situations: Situation[] = [
      options.isSnapshot === true ? 'a snapshot is restored' : 'a backup is restored',
      ...(isRestored ? (['a restored cluster is restored again'] as const) : []),
      ...(isShared && options.isSnapshot !== true
        ? (['production is restored beside staging'] as const)
        : []),
    ];
    const couldKnow = (beforeRestore ?? { backup }).backup?.target === target;
    return this.#attempt(
      `restore ${JSON.stringify(options)}`,
      (draft) => restore(draft, options),
      true,
      (report) => {
        if (!report.startsWith('Refused'))
          this.#preparations.set(world.description.token, { seen, couldKnow, report, situations });
      },
    );
  }

  /** Staging is in another network. It is a clone, or else a copy of the folder, which shares production's backup. */
  async #stage(isClone: boolean = this.#random(2) === 0): Promise<void> {
    const { files, backups } = this.#world.state;
    const staging = new World();
    staging.site = 'staging';
    staging.nowMs = this.#world.nowMs;
    staging.state = { ...staging.state, backups, files: new Map(isClone ? [] : files) };
    this.log.push(isClone ? 'staging is cloned' : 'staging is restored from a copy');
    try {
      if (isClone)
        await staging.run((draft) =>
          init(draft, { members: STAGING_MEMBERS, backup: `/staging${this.#count}` }),
        );
      const options = isClone
        ? { isSnapshot: true, from: this.#snapshot }
        : { members: STAGING_MEMBERS };
      await staging.run((draft) => restore(draft, options));
      await staging.run(staging.apply());
    } catch (error) {
      if (isClone || !(error instanceof ExitError)) throw error;
      return;
    }
    expect(staging.serving().length).toBeGreaterThan(2);
    if (isClone) this.reached.add('a clone is founded');
    this.#staging = staging;
  }
}

/** Resolves with the situations that the run has reached. */
export async function runOperators(seed: number, steps: number): Promise<ReadonlySet<Situation>> {
  const operators = new Operators(seed);
  try {
    await operators.begin();
    for (let step = 0; step < steps; step++) await operators.step();
  } catch (cause) {
    throw new Error(`seed ${seed} has failed after:\n${operators.log.join('\n')}`, { cause });
  }
  return operators.reached;
}
