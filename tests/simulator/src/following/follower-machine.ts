/** The machine of a simulated follower. It does what the daemon does around the member: build the first store, and exchange it for a new one. */
import { errorOf, sleep, type Clock, type Logger } from '@kv/base';
import { Member, type MemberConfig, type MemberPorts } from '@kv/member';
import { Follower, SourceMembers, stageNewStore } from '@kv/member/follow';
import type { Feed, FollowSettings, Source } from '@kv/member/follow';
import { MemoryFollowerFiles } from '@kv/member/internals';
import type { Chance } from '../chance.js';
import { Machine, WAL_SEGMENT_BYTES, type Process } from '../machine.js';
import { drawPace } from '../pace.js';
import type { Network } from '../network.js';
import { promised, Violation } from '../violation.js';
import type { FollowingCounts } from './counts.js';
import type { Histories } from './histories.js';
import { simulatedSource, type SourceParts } from './simulated-source.js';

const INDEX = 9;

export interface FollowerMachineParts extends Omit<SourceParts, 'onSnapshot'> {
  readonly chance: Chance;
  readonly network: Network;
  readonly config: Partial<MemberConfig>;
  readonly settings: FollowSettings;
  readonly histories: Histories;
  readonly counts: FollowingCounts;
  readonly note: (text: string) => void;
}

type Ports = MemberPorts & { readonly clock: Clock; readonly logger: Logger };

export class FollowerMachine {
  readonly machine: Machine;
  /** Whether the present store was damaged on purpose. */
  isDamaged = false;
  /** Whether the source was restored since the present store's snapshot began. */
  hasSeenRestore = false;
  readonly #parts: FollowerMachineParts;
  readonly #files: MemoryFollowerFiles;
  #hasStore = false;
  #snapshotOf: Histories['current'] = [];

  constructor(parts: FollowerMachineParts) {
    const { timeline, chance, network, histories, counts, note } = parts;
    this.#parts = parts;
    this.#files = new MemoryFollowerFiles(chance.below, WAL_SEGMENT_BYTES);
    this.machine = new Machine({
      index: INDEX,
      name: 'follower',
      config: parts.config,
      timeline,
      chance,
      clockRate: chance.pick([1, 1, 4]),
      pace: drawPace(chance),
      isOlder: false,
      commitBatchesMax: chance.pick([1, 8]),
      sabotage: undefined,
      openStore: undefined,
      listener: {
        note,
        logged: (_, __, message) => {
          if (message === 'the follower compacts its history') counts.followerCompactions++;
          if (message === "the follower's hash equals the source's") counts.hashes++;
          if (message === 'a member of the source has a different store') counts.blamedMembers++;
        },
        gone: () => undefined,
        ended: (_, error) => {
          this.#ended(error);
        },
      },
      transport: (process) => network.transport(process),
      bootstrap: (process) => network.bootstrap(process),
      toJoin: () => [],
      witness: ({ actor }) => ({
        applied: (_, changes) => {
          if (actor.hasEnded) return;
          counts.revisions += changes.length;
          this.#checking(() => {
            histories.followerApplied(changes);
          });
        },
      }),
      open: (process, ports) => this.#open(process, ports),
    });
  }

  get context(): ReturnType<Member['context']> | undefined {
    const { member } = this.machine;
    return member && member.context();
  }

  /** Deletes the data directory, as an operator would after damage or a stop, and starts the follower again. */
  beginAnew(): void {
    this.machine.wipe();
    this.machine.joins = false;
    this.#hasStore = false;
    this.machine.start();
  }

  #ended(cause: Error): void {
    this.#parts.note(`the follower exits: ${cause.message}`);
    if (this.isDamaged) this.beginAnew();
    else
      this.#parts.timeline.fail(new Violation('crash', 'member-ended', cause.message, { cause }));
  }

  #checking(check: () => void): void {
    try {
      check();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.#parts.timeline.fail(error);
    }
  }

  async #open(process: Process, ports: Ports): Promise<Member> {
    const { settings, chance, histories } = this.#parts;
    const onSnapshot = (): void => {
      this.#snapshotOf = histories.current;
    };
    const source = simulatedSource({ ...this.#parts, onSnapshot }, process.actor);
    const { config } = this.machine;
    const { signal } = new AbortController();
    const parts = { ...ports, config, settings, signal, files: this.#files, random: chance.below };
    let feed: Feed | undefined;
    while (!this.#hasStore) {
      const members = new SourceMembers(source, undefined);
      feed = await stageNewStore({ ...parts, members }).catch(() => undefined);
      if (feed === undefined) await sleep(ports.clock, settings.checkIntervalMs);
      else this.#install(process);
    }
    return this.#load(process, ports, source, feed);
  }

  #install(process: Process): void {
    const { staged } = this.#files;
    if (staged === undefined || process.actor.hasEnded) return;
    this.machine.install(staged, process);
    this.#parts.histories.storeBegan(this.#snapshotOf);
    this.#hasStore = true;
    this.isDamaged = false;
    this.hasSeenRestore = this.#snapshotOf !== this.#parts.histories.current;
  }

  async #load(process: Process, ports: Ports, source: Source, feed?: Feed): Promise<Member> {
    const member = await Member.load(this.machine.config, ports);
    const replace = async (next: Feed): Promise<void> => {
      const { revision } = member.context().state.store;
      this.#checking(() => {
        const isKept = this.#files.kept().some((name) => name.startsWith(`revision-${revision}-`));
        promised(
          isKept,
          'durability',
          () => `the store of revision ${revision} is given up without a copy`,
        );
      });
      this.#parts.counts.newStores++;
      process.member = undefined;
      await member.close();
      this.#install(process);
      const successor = await this.#load(process, ports, source, next);
      if (!process.actor.hasEnded) process.member = successor;
      throw await successor.failed;
    };
    Follower.attach(member, {
      source,
      feed,
      files: this.#files,
      settings: this.#parts.settings,
      replaceStore: (next) => {
        replace(next).catch((error: unknown) => {
          if (!process.actor.hasEnded) this.#ended(errorOf(error));
        });
      },
    });
    await member.start();
    return member;
  }
}
