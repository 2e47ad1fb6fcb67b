/**
 * Lets any subset of a cluster's disks, machines, addresses and backup be lost or stale. The operator runs only `recover` and what it
 * advises, the command is killed at random, and old machines return. A ledger of acknowledged writes judges the result.
 */
import { errorOf } from '@kv/base';
import { ExitError } from '@kv/ctl/internal';
import { randomFrom } from '@kv/wire/testing';
import { add, replace } from '../cluster/folder/membership.js';
import { recover, type RecoverOptions } from '../cluster/recover/recover.js';
import { applyFolder } from '../cluster/remote/apply.js';
import { Hosts } from '../cluster/remote/observe.js';
import { Hint } from '../utility.js';
import { INIT } from './cluster-model.js';
import { World } from './cluster-world.js';
import { Site, writesOf, type Disk, type Log, type Machine } from './disaster-site.js';
import { Killed, Workstation } from './disaster-workstation.js';

export const OUTCOMES = [
  'the members are only started',
  'the members move with their data',
  'members swap their addresses',
  'a disk is the newest copy',
  'the backup is the newest copy',
  'a killed recovery goes on from the folder',
  'the cluster shrinks',
  'the cluster grows again',
  'the backup gets a new target',
  'nothing is left',
  'an old member stops',
  'a fork is reported',
] as const;
export type Outcome = (typeof OUTCOMES)[number];

let initial: Promise<ReadonlyMap<string, string>> | undefined;

async function initialFolder(): Promise<ReadonlyMap<string, string>> {
  const world = new World();
  await world.run(INIT);
  return world.state.files;
}

type Flags = Partial<Pick<RecoverOptions, 'moves' | 'from' | 'backup'>>;

class Disasters {
  readonly reached = new Set<Outcome>();
  readonly story: string[] = [];
  readonly #random: (below: number) => number;
  readonly #site: Site;
  readonly #station: Workstation;
  /** An earlier state of each disk and of the backup, to which a disaster may roll it back. */
  #images = new Map<Machine, Disk | undefined>();
  #oldHistories: Site['histories'] = [];
  #hasStaleDisk = false;

  constructor(seed: number, folder: ReadonlyMap<string, string>) {
    this.#random = randomFrom(seed);
    this.#site = new Site(this.#random);
    this.#station = new Workstation(this.#site, folder);
  }

  async run(): Promise<void> {
    for (const { host } of this.#station.description.members) this.#site.add(host);
    await this.#apply();
    for (let rounds = 1 + this.#random(2); rounds > 0; rounds--) {
      this.#work();
      const advice = await this.#recoverFrom(this.#strike());
      if (advice === undefined) return;
      await this.#letMachinesReturn();
      if (rounds > 1) await this.#follow(advice);
    }
  }

  #check(holds: boolean, invariant: string): void {
    if (!holds) throw new Error(`broken: ${invariant}`);
  }

  #oneIn(count: number): boolean {
    return this.#random(count) === 0;
  }

  /** The machines of the folder's members. */
  #members(): Machine[] {
    return this.#station.description.members.flatMap(({ host }) => this.#site.at(host) ?? []);
  }

  #quorum(): readonly Machine[] {
    return this.#members()
      .flatMap((each) => this.#site.quorumOf(each) ?? [])
      .filter((each, n, all) => all.indexOf(each) === n);
  }

  /** Leaves followers that lag, a backup that lags, and perhaps a deposed leader with writes that were never acknowledged. */
  #work(): void {
    const site = this.#site;
    site.write(this.#quorum(), 2);
    site.backUp(this.#quorum());
    this.#images = new Map(site.machines.map((each) => [each, each.disk]));
    this.#oldHistories = site.histories;
    const [leader] = this.#quorum();
    if (leader && this.#quorum().length > 2 && this.#oneIn(3)) {
      site.write(this.#quorum(), 20, []);
      leader.isRunning = false;
      site.settle();
    }
    const quorum = this.#quorum();
    for (let steps = this.#random(4); steps > 0; steps--) {
      site.write(
        quorum,
        1 + this.#random(3),
        quorum.slice(0, quorum.length > 2 && this.#oneIn(2) ? -1 : undefined),
      );
      if (this.#oneIn(2)) site.backUp(quorum);
    }
  }

  /** Returns the addresses that the operator knows to be new. */
  #strike(): string[] {
    const site = this.#site;
    const members = this.#members();
    const nameOf = (machine: Machine): string => machine.install?.manifest.name ?? '';
    const moves: string[] = [];
    this.#hasStaleDisk = false;
    const [severity, moveOdds] = [2 + this.#random(8), [1, 4, 1000][this.#random(3)] ?? 1];
    const freed = this.#oneIn(4) && moveOdds === 1 ? members.map(({ host }) => host) : [];
    for (const [n, machine] of members.entries()) {
      machine.isRunning = false;
      const fate = ['lost', 'wiped', 'stale'][this.#random(severity)] ?? 'intact';
      if (fate === 'wiped') machine.disk = undefined;
      if (fate === 'stale') machine.disk = this.#images.get(machine);
      this.#hasStaleDisk ||= fate === 'stale';
      if (fate === 'lost') machine.isOn = false;
      if (this.#oneIn(moveOdds)) {
        const host = freed[(n + 1) % members.length] ?? `10.1.0.${site.next() % 250}`;
        if (freed.length > 0 || !site.machines.some((each) => each.host === host)) {
          if (fate === 'lost') site.add(host);
          else machine.host = host;
          moves.push(`${nameOf(machine)}=${host}`);
        }
      }
      this.story.push(`${nameOf(machine)} is ${fate}`);
    }
    const ofBackup = ['down', 'emptied', 'stale'][this.#random(9)] ?? 'intact';
    if (ofBackup === 'down') site.hasTarget = false;
    if (ofBackup === 'emptied') site.histories = [];
    if (ofBackup === 'stale') site.histories = this.#oldHistories;
    this.#station.seesTarget = this.#oneIn(2);
    this.story.push(`the backup is ${ofBackup}`);
    site.settle();
    return moves;
  }

  #reachableLogs(moves: readonly string[]): Log[] {
    const { machines, histories, hasTarget } = this.#site;
    const known = [
      ...this.#station.description.members.map(({ name, host }) => `${name}=${host}`),
      ...moves,
    ];
    const own = machines.filter(
      ({ isOn, install, host }) =>
        isOn && known.includes(`${install?.manifest.name ?? ''}=${host}`),
    );
    return [...own.flatMap(({ disk }) => disk ?? []), ...(hasTarget ? histories : [])];
  }

  /** Resolves with the output, and with the hint if the command has failed. */
  async #recover(flags: Flags): Promise<{ output: string; hint?: string }> {
    const station = this.#station;
    const lines: string[] = [];
    this.story.push(`$ recover ${JSON.stringify(flags)}`);
    const print = (line: string): void => {
      lines.push(line);
      this.story.push(`  ${line}`);
    };
    const options = {
      ...{ moves: [], without: [], isDryRun: false, waitMs: 0, print, confirm: () => undefined },
      hostOf: ({ name, host }: { name: string; host: string }) => station.host(name, host),
      workstation: station.examiner(),
    };
    try {
      for (const line of await recover(station.draft(), { ...options, ...flags })) print(line);
      return { output: lines.join('\n') };
    } catch (error) {
      if (!(error instanceof ExitError || error instanceof Killed)) throw error;
      const { message, cause } = errorOf(error);
      const hint =
        station.stepsLeft < 0
          ? 'killed'
          : `${message}. ${cause instanceof Hint ? cause.message : ''}`;
      this.story.push(`  ! ${hint}`);
      return { output: lines.join('\n'), hint };
    } finally {
      station.stepsLeft = Infinity;
    }
  }

  /** Resolves with the output of the run that has succeeded, or with undefined if no data or no machine is left. */
  async #recoverFrom(moves: readonly string[]): Promise<string | undefined> {
    const [site, station] = [this.#site, this.#station];
    const etcdId = [...site.ledger.values()].at(-1)?.etcdId;
    const logs = this.#reachableLogs(moves).filter((log) => log.etcdId === etcdId);
    const owed = [...new Set(logs.flatMap(writesOf))].filter((write) => site.ledger.has(write));
    const acknowledged = [...site.ledger]
      .filter(([, ack]) => ack.etcdId === etcdId)
      .map(([write]) => write);
    const intact = logs.filter(
      (log) => 'memberId' in log && acknowledged.every((write) => writesOf(log).includes(write)),
    );
    const size = station.description.members.length;
    const asideCount = (): number => site.machines.flatMap(({ setAside }) => setAside).length;
    let flags: Flags = { moves };
    for (let attempt = 0; attempt < 8; attempt++) {
      if (attempt < 2 && this.#oneIn(3)) station.stepsLeft = this.#random(60);
      const before = asideCount();
      const { output, hint } = await this.#recover(flags);
      if (hint === undefined) {
        this.#judge(
          output,
          { etcdId, owed, mustResume: intact.length > size / 2 && !this.#hasStaleDisk },
          moves,
        );
        return output;
      }
      if (hint === 'killed') continue;
      this.#check(asideCount() === before, 'data are set aside only by a recovery that finishes');
      if (hint.includes('with --backup')) {
        Object.assign(site, { hasTarget: true, histories: [] });
        site.records.clear();
        flags = { ...flags, backup: `/mnt/backup${site.next()}` };
        this.reached.add('the backup gets a new target');
      } else if (hint.includes('different histories')) {
        flags = { ...flags, from: /choose with --from (\S+)/.exec(hint)?.[1] };
      } else if (flags.from !== undefined && hint.includes('--from')) {
        // The killed command has completed the recovery, so the copy has no name any more.
        flags = { ...flags, from: undefined };
      } else if (hint.includes('no machine of the cluster')) {
        const { host } = site.add(`10.2.0.${site.machines.length}`);
        flags = { ...flags, moves: [`${station.description.members[0]?.name ?? ''}=${host}`] };
      } else {
        this.#check(
          hint.includes('no copy') && logs.length === 0,
          'a copy that can be reached is recovered',
        );
        this.reached.add('nothing is left');
        return undefined;
      }
    }
    throw new Error('broken: the advice leads to a cluster');
  }

  #judge(
    output: string,
    before: { etcdId: string | undefined; owed: readonly number[]; mustResume: boolean },
    moves: readonly string[],
  ): void {
    const quorum = this.#quorum();
    const disk = quorum[0]?.disk;
    this.#check(disk !== undefined, 'the cluster serves after a success');
    if (disk === undefined) return;
    const writes = new Set(writesOf(disk));
    this.#check(
      before.owed.every((write) => writes.has(write)),
      'every acknowledged write that a reachable copy has survives',
    );
    const isResumed = disk.etcdId === before.etcdId;
    this.#check(isResumed || !before.mustResume, 'an intact majority keeps its cluster');
    const highest = Math.max(...[...this.#site.ledger.values()].map(({ revision }) => revision));
    this.#check(isResumed || disk.base > highest, 'no revision repeats');
    this.#check(
      quorum.every(({ host, disk: own }) =>
        disk.members.some(
          ({ id, peerUrl }) => id === own?.memberId && peerUrl.includes(`/${host}:`),
        ),
      ),
      'the member list has the present addresses',
    );
    this.#check(
      this.#station.description.beforeRestore === undefined,
      'the folder is left without a prepared restore',
    );
    const note = (holds: boolean, outcome: Outcome): unknown => holds && this.reached.add(outcome);
    note(isResumed && moves.length === 0, 'the members are only started');
    note(isResumed && moves.length > 0, 'the members move with their data');
    note(
      isResumed && moves.length > 1 && moves.every((each) => each.includes('=10.0.')),
      'members swap their addresses',
    );
    note(/again from m\d/.test(output), 'a disk is the newest copy');
    note(output.includes('again from the backup'), 'the backup is the newest copy');
    note(output.includes('again from prepared'), 'a killed recovery goes on from the folder');
    note(output.includes('no longer members'), 'the cluster shrinks');
    // What the recovery has given up is no longer owed.
    for (const write of this.#site.ledger.keys())
      if (!writes.has(write) && isResumed) this.#site.ledger.delete(write);
  }

  /** Machines that cannot reach the target or a new member may serve as a second cluster until they do. */
  async #letMachinesReturn(): Promise<void> {
    const site = this.#site;
    const current = this.#quorum();
    const etcdId = current[0]?.disk?.etcdId;
    // An address that another member has got by now is not free.
    const isTaken = ({ host, install }: Machine): boolean =>
      this.#station.description.members.some(
        (each) => each.host === host && each.name !== install?.manifest.name,
      );
    const returning = site.machines.filter(
      ({ isOn, host }) => !isOn && site.at(host) === undefined && this.#oneIn(2),
    );
    for (const machine of returning) {
      machine.isOn = site.at(machine.host) === undefined && !isTaken(machine);
      site.start(machine);
    }
    site.hasTarget = true;
    site.settle();
    const old = returning.filter(
      ({ isOn, disk }) => isOn && disk !== undefined && disk.etcdId !== etcdId,
    );
    this.#check(
      old.every(({ isRunning }) => !isRunning),
      'an old member stops once it reaches the target',
    );
    this.#check(
      site.machines.every(({ isSuperseded, disk }) => !isSuperseded || disk?.etcdId !== etcdId),
      'no other member stops',
    );
    if (old.some(({ isSuperseded }) => isSuperseded)) this.reached.add('an old member stops');
    // One that has run on before it saw the record has left a longer history in the backup.
    const origin = this.#station.description.restore?.recovered;
    const fork = old.find(({ disk }) => disk?.etcdId === origin?.etcdId);
    if (fork?.disk === undefined) return;
    const entries = [...fork.disk.entries, { term: site.next(), write: site.next() }];
    fork.disk = { ...fork.disk, entries };
    site.backUp([fork]);
    const histories = site.histories;
    const { output, hint } = await this.#recover({});
    const isReported = output.includes(`Warning: ${histories.at(-1)?.id ?? ''}, at revision`);
    this.#check(
      hint === undefined && isReported && site.histories === histories,
      'a fork is reported and kept',
    );
    this.#check(this.#quorum()[0]?.disk?.etcdId === etcdId, 'a fork does not replace the cluster');
    this.reached.add('a fork is reported');
  }

  #apply(names: readonly string[] = []): Promise<unknown> {
    const station = this.#station;
    const { members } = station.description;
    const hosts = new Hosts((name) =>
      station.host(name, members.find((each) => each.name === name)?.host ?? ''),
    );
    const options = { names, isDryRun: false, consent: { setsAside: true }, waitMs: 0, hosts };
    return applyFolder(station.draft(), { ...options, print: () => undefined });
  }

  /** Runs the `add` and `replace` commands that the output has. */
  async #follow(output: string): Promise<void> {
    const site = this.#site;
    for (const [, verb, given = ''] of output.matchAll(
      /^ {2}kvutl cluster (add|replace) prod '?([^\s']+)/gm,
    )) {
      if (
        verb === 'replace' &&
        given.endsWith('HOST') &&
        this.#members().some(({ install }) => given.startsWith(install?.manifest.name ?? '?'))
      )
        continue;
      const argument = given.replace('HOST', () => site.add(`10.3.0.${site.machines.length}`).host);
      this.story.push(`$ ${verb ?? ''} ${argument}`);
      await (verb === 'add' ? add : replace)(this.#station.draft(), argument);
      await this.#apply();
      this.reached.add('the cluster grows again');
    }
    this.#check(
      this.#quorum().length === this.#station.description.members.length,
      'the advice brings back every member',
    );
  }
}

/** Resolves with what has happened. Rejects with the broken invariant, and with the story that has led there. */
export async function runDisasters(seed: number): Promise<ReadonlySet<Outcome>> {
  const disasters = new Disasters(seed, await (initial ??= initialFolder()));
  await disasters.run().catch((error: unknown) => {
    const text = [`seed ${seed}: ${errorOf(error).message}`, ...disasters.story].join('\n');
    throw new Error(text, { cause: error });
  });
  return disasters.reached;
}
