/** One run: the suites in their order, each on servers of its own; what fails is noted and the rest goes on. */
import { join } from 'node:path';
import { isInstalled } from './command.js';
import type { Comparison } from './comparison.js';
import type { LoadGenerator } from './generators.js';
import { isChosen } from './options.js';
import type { Options } from './options.js';
import { root } from './reference.js';
import type { Reference } from './reference.js';
import { compare } from './rounds.js';
import type { Setting, Workload } from './rounds.js';
import { Side } from './side.js';
import type { Access } from './side.js';
import { accessWorkloads } from './suites/access.js';
import { compareDisturbances } from './suites/disturbance.js';
import { checkDurability } from './suites/durability.js';
import { compareFairness } from './suites/fairness.js';
import { compareFirstSeconds } from './suites/first-second.js';
import { compareIdleCosts } from './suites/idle.js';
import { compareKubernetes } from './suites/kubernetes.js';
import type { Contender } from './suites/kubernetes.js';
import { requestWorkloads } from './suites/requests.js';
import { shapeWorkloads } from './suites/shapes.js';
import { compareStores } from './suites/store.js';
import { toolWorkloads } from './suites/tool.js';
import { compareWatchers } from './suites/watchers.js';
import { checkZooKeeperDurability, compareWithZooKeeper } from './suites/zookeeper.js';
import { storeContestant, zooKeeperContestant } from './zookeeper/contestants.js';
import { findZooKeeper } from './zookeeper/installation.js';
import { ZooKeeperServer } from './zookeeper/server.js';

export interface RunOptions {
  readonly options: Options;
  readonly reference: Reference;
  readonly generator: LoadGenerator;
  /** Whether h2load is there: the suites that look into its log need it. */
  readonly h2load: boolean;
  readonly say: (line: string) => void;
}

/** Ports that one side takes at most: two for each of three members, with room. */
const PORTS_PER_SIDE = 8;

export class Run {
  readonly rows: Comparison[] = [];
  /** Facts for the head of the report. */
  readonly notes: string[] = [];
  /** Workloads without a result, and why. */
  readonly problems: string[] = [];
  readonly #context: RunOptions;
  readonly #sides = new Set<AsyncDisposable>();
  #abandoned = false;

  constructor(context: RunOptions) {
    this.#context = context;
  }

  /** Whether `abandon` was called: what is under way fails, and nothing new begins. */
  isAbandoned(): boolean {
    return this.#abandoned;
  }

  /** Ends every server and removes its data. */
  async abandon(): Promise<void> {
    this.#abandoned = true;
    this.problems.push('the run was interrupted: workloads are missing');
    await Promise.allSettled([...this.#sides].map((side) => side[Symbol.asyncDispose]()));
  }

  async all(): Promise<void> {
    const { options, reference, generator } = this.#context;
    const { shapes, members } = options;
    if (members === 1) await this.#durability();
    await this.#workloads(
      shapeWorkloads(shapes, generator, members).filter((w) => isChosen(options, 'shapes', w.name)),
    );
    await this.#kubernetes();
    if (members > 1) {
      if (options.only.includes('zookeeper'))
        this.notes.push('zookeeper: not measured, the suite needs --members 1');
      return;
    }
    await this.#zooKeeper();
    await this.#start();
    await this.#idle();
    const larger = requestWorkloads().filter((w) => isChosen(options, 'requests', w.name));
    if (larger.length > 0 && this.#hasH2load('requests')) await this.#workloads(larger);
    for (const access of ['tls', 'users'] as const) {
      const workloads = accessWorkloads(access, generator);
      const chosen = workloads.filter((w) => isChosen(options, 'access', w.name));
      if (chosen.length > 0 && this.#hasH2load('access')) await this.#workloads(chosen, access);
    }
    await this.#workloads(
      toolWorkloads(reference.benchmark).filter((w) => isChosen(options, 'tool', w.name)),
    );
    await this.#disturbances();
    await this.#fairness();
    await this.#watchers();
    await this.#store();
  }

  #open(access: Access = 'plain'): { readonly ours: Side; readonly theirs: Side } {
    return { ours: this.#openSide('ours', access), theirs: this.#openSide('etcd', access) };
  }

  /** The baseline takes our ports, because it never runs at the same time. */
  #openSide(name: Contender, access: Access, flags: readonly string[] = []): Side {
    if (this.isAbandoned()) throw new Error('the run was interrupted');
    const { options, reference } = this.#context;
    const { members, baseline = '' } = options;
    const executable = { ours: join(root, 'bin', 'etcd'), etcd: reference.etcd, baseline }[name];
    const firstPort = options.firstPort + (name === 'etcd' ? PORTS_PER_SIDE : 0);
    const side = new Side({ name, executable, members, firstPort, access, flags });
    this.#sides.add(side);
    return side;
  }

  /** Runs what needs both sides running and empty. */
  async #onBoth(
    what: string,
    run: (setting: Setting) => Promise<void>,
    access?: Access,
  ): Promise<void> {
    await this.#guarded(what, async () => {
      const { rounds, seconds } = this.#context.options;
      const { ours, theirs } = this.#open(access);
      await using _ours = ours;
      await using _theirs = theirs;
      await ours.start();
      await theirs.start();
      await run({ ours, theirs, rounds, seconds, say: this.#context.say });
    });
  }

  async #guarded(what: string, run: () => Promise<void>): Promise<void> {
    if (this.isAbandoned()) return;
    try {
      await run();
    } catch (error) {
      // What fails because its servers were ended has said so once.
      if (this.isAbandoned()) return;
      const problem = `${what}: ${error instanceof Error ? error.message : String(error)}`;
      this.problems.push(problem);
      this.#context.say(problem);
    }
  }

  async #workloads(workloads: readonly Workload[], access?: Access): Promise<void> {
    if (workloads.length === 0) return;
    const compareAll = async (setting: Setting): Promise<void> => {
      for (const workload of workloads) {
        await this.#guarded(workload.name, async () => {
          this.rows.push(await compare(workload, setting));
        });
      }
    };
    await this.#onBoth('starting both sides', compareAll, access);
  }

  async #durability(): Promise<void> {
    if (!isChosen(this.#context.options, 'durability') || !this.#hasH2load('durability')) return;
    await this.#onBoth('durability', async (setting) => {
      this.notes.push(await checkDurability(setting));
    });
  }

  async #start(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'start') || !this.#hasH2load('start')) return;
    await this.#guarded('first second', async () => {
      this.rows.push(await compareFirstSeconds(() => this.#open(), options.rounds, say));
    });
  }

  async #idle(): Promise<void> {
    const { options } = this.#context;
    if (!isChosen(options, 'idle')) return;
    await this.#guarded('idle', async () => {
      this.rows.push(...(await compareIdleCosts(() => this.#open(), options.rounds)));
    });
  }

  async #fairness(): Promise<void> {
    if (!isChosen(this.#context.options, 'fairness')) return;
    await this.#onBoth('fairness', async (setting) => {
      this.rows.push(...(await compareFairness(setting)));
    });
  }

  async #disturbances(): Promise<void> {
    if (!isChosen(this.#context.options, 'disturbance') || !this.#hasH2load('disturbance')) return;
    await this.#onBoth('disturbance', async (setting) => {
      this.rows.push(...(await compareDisturbances(setting)));
    });
  }

  async #watchers(): Promise<void> {
    if (!isChosen(this.#context.options, 'watchers')) return;
    await this.#onBoth('watchers', async (setting) => {
      this.rows.push(...(await compareWatchers(setting, this.#context.generator)));
    });
  }

  async #store(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'store')) return;
    await this.#guarded('big store', async () => {
      this.rows.push(...(await compareStores(() => this.#open(), options, say)));
    });
  }

  async #kubernetes(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'kubernetes')) return;
    for (const isTls of { off: [false], on: [true], both: [false, true] }[options.tls]) {
      await this.#guarded(isTls ? 'kubernetes with TLS' : 'kubernetes', async () => {
        const open = (name: Contender): Side =>
          this.#openSide(name, isTls ? 'tls' : 'plain', name === 'ours' ? ['--compression'] : []);
        const { rows, note } = await compareKubernetes({ options, isTls, open, say });
        this.rows.push(...rows);
        this.notes.push(note);
      });
    }
  }

  async #zooKeeper(): Promise<void> {
    const { options, reference, say } = this.#context;
    if (!isChosen(options, 'zookeeper')) return;
    const found = findZooKeeper(reference.zooKeeperJars, await isInstalled('java'));
    if (typeof found === 'string') {
      this.notes.push(`zookeeper: not measured, ${found}`);
      return;
    }
    await this.#guarded('zookeeper', async () => {
      await using side = this.#openSide('ours', 'plain');
      await using server = new ZooKeeperServer(found, options.firstPort + PORTS_PER_SIDE);
      this.#sides.add(server);
      await side.start();
      await server.untilReady();
      const [ours, theirs] = [await storeContestant(side), await zooKeeperContestant(server)];
      const setting = { ours, theirs, rounds: options.rounds, seconds: options.seconds, say };
      this.notes.push(await checkZooKeeperDurability(setting));
      this.rows.push(...(await compareWithZooKeeper(setting, options.shapes, found.version)));
    });
  }

  #hasH2load(suite: string): boolean {
    if (!this.#context.h2load) this.notes.push(`${suite}: not measured, h2load is not installed`);
    return this.#context.h2load;
  }
}
