/** One run: the suites in their order, each on servers of its own; what fails is noted and the rest goes on. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { BIN, isInstalled, need } from '@kv/harness';
import { needControlPlane } from '@kv/harness/kubernetes';
import { faultTable, type FaultResult } from './clients/table.js';
import type { Comparison } from './comparison.js';
import { contendersOf } from './contenders.js';
import type { Contender } from './contenders.js';
import type { LoadGenerator } from './generators.js';
import { isChosen } from './options.js';
import type { Options } from './options.js';
import type { Reference } from './reference.js';
import { compare, compareAll } from './rounds.js';
import type { Setting, Workload } from './rounds.js';
import { buildGoLoad } from './sick-member/go-load.js';
import { SCENARIOS } from './sick-member/scenarios.js';
import { Side } from './side.js';
import type { Access } from './side.js';
import { accessWorkloads } from './suites/access.js';
import { compareClients, faultsOf, installClients, needClients } from './suites/clients.js';
import { compareControlPlanes } from './suites/control-plane.js';
import type { ControlPlaneSetting } from './suites/control-plane.js';
import { compareStalledControlPlanes } from './suites/control-plane-stall.js';
import { compareDisturbances } from './suites/disturbance.js';
import { checkDurability } from './suites/durability.js';
import { compareFairness } from './suites/fairness.js';
import { checkFalseAlarms } from './suites/false-alarms.js';
import { compareFirstSeconds } from './suites/first-second.js';
import { compareIdleCosts } from './suites/idle.js';
import { compareKubernetes } from './suites/kubernetes.js';
import { compareLargeValues } from './suites/large-values.js';
import { compareReadiness } from './suites/ready.js';
import { requestWorkloads } from './suites/requests.js';
import { compareRestarts } from './suites/restart.js';
import { compareOnNewProcesses, shapeWorkloads, warmUp } from './suites/shapes.js';
import { compareSickMembers } from './suites/sick-member.js';
import { compareSnapshots } from './suites/snapshot.js';
import { compareStores } from './suites/store.js';
import { toolWorkloads } from './suites/tool.js';
import { compareWatchers } from './suites/watchers.js';
import { compareWear } from './suites/wear.js';
import { checkQueueDurability, compareQueueCosts, compareWithBullMq } from './suites/queue.js';
import { bullContestant, queueContestant } from './queue/contestants.js';
import { REDIS_PROGRAM, RedisServer } from './queue/redis.js';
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
  /** Called when a long suite has a further result, which should survive an end of this process. */
  readonly onResult?: () => void;
}

/** Ports that one side takes at most: two for each of three members, with room. */
const PORTS_PER_SIDE = 8;
/** The variants of ours take our ports, because they never run at the same time. */
const PORT_RANGES = { ours: 0, window: 0, bare: 0, etcd: 1, baseline: 2 };
const TLS_MODES = { off: [false], on: [true], both: [false, true] };

export class Run {
  readonly rows: Comparison[] = [];
  /** The results of the suite `clients`, which has a table of its own. */
  readonly faults: FaultResult[] = [];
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
    const { members } = options;
    if (members === 1) await this.#durability();
    await this.#warmShapes();
    await this.#newShapes();
    await this.#kubernetes();
    // This suite always has three members, so a run on one member includes it only by name.
    if (members > 1 || options.only.includes('control-plane')) await this.#controlPlane();
    // These suites take long and have clusters of their own, so they run only by name.
    if (options.only.includes('restart')) await this.#restart();
    if (options.only.includes('sick-member')) await this.#sickMember();
    if (options.only.includes('control-plane-stall')) await this.#controlPlaneStall();
    if (options.only.includes('false-alarms')) await this.#falseAlarms();
    if (options.only.includes('clients')) await this.#clients();
    if (options.only.includes('large-values')) await this.#largeValues();
    if (options.only.includes('wear')) await this.#wear();
    if (members > 1) {
      for (const suite of ['zookeeper', 'queue'].filter((name) => options.only.includes(name)))
        this.notes.push(`${suite}: not measured, the suite needs --members 1`);
      return;
    }
    await this.#zooKeeper();
    await this.#queue();
    await this.#start();
    await this.#ready();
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
    await this.#snapshot();
  }

  #open(access: Access = 'plain'): { readonly ours: Side; readonly theirs: Side } {
    return { ours: this.#openSide('ours', access), theirs: this.#openSide('etcd', access) };
  }

  #daemonOf(name: Contender): { readonly executable: string; readonly flags: readonly string[] } {
    if (this.isAbandoned()) throw new Error('the run was interrupted');
    const { options, reference } = this.#context;
    const { flags, ourFlags, baseline = '', commitWindow = '' } = options;
    const executable = options.program ?? join(BIN, 'etcd');
    return {
      ours: { executable, flags: [...flags, ...ourFlags] },
      window: { executable, flags: [...flags, ...ourFlags, `--commit-window=${commitWindow}`] },
      bare: { executable, flags: [...flags, ...ourFlags] },
      etcd: { executable: reference.etcd, flags },
      baseline: { executable: baseline, flags },
    }[name];
  }

  #openSide(name: Contender, access: Access = 'plain', suiteFlags: readonly string[] = []): Side {
    const { options } = this.#context;
    const { executable, flags } = this.#daemonOf(name);
    const side = new Side({
      name,
      executable,
      members: options.members,
      firstPort: options.firstPort + PORTS_PER_SIDE * PORT_RANGES[name],
      access,
      flags: [...suiteFlags, ...flags],
    });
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
    const compareEach = async (setting: Setting): Promise<void> => {
      for (const workload of workloads) {
        await this.#guarded(workload.name, async () => {
          this.rows.push(await compare(workload, setting));
        });
      }
    };
    await this.#onBoth('starting both sides', compareEach, access);
  }

  async #warmShapes(): Promise<void> {
    const { options, generator } = this.#context;
    const workloads = shapeWorkloads(options.shapes, generator, options.members, 'warm').filter(
      ({ name }) => isChosen(options, 'shapes', name),
    );
    if (workloads.length === 0) return;
    await this.#onBoth('starting and warming up', async (setting) => {
      await using baseline =
        options.baseline === undefined ? undefined : this.#openSide('baseline');
      await baseline?.start();
      const sides = [setting.ours, setting.theirs, ...(baseline === undefined ? [] : [baseline])];
      await warmUp(workloads, sides, options.seconds);
      for (const workload of workloads) {
        await this.#guarded(workload.name, async () => {
          this.rows.push(...(await compareAll(workload, setting, baseline)));
        });
      }
    });
  }

  async #newShapes(): Promise<void> {
    const { options, generator, say } = this.#context;
    const { shapes, members, rounds, seconds, baseline } = options;
    const open = (name: Contender): Side => this.#openSide(name);
    const setting = { contenders: contendersOf({ baseline }), open, rounds, seconds, say };
    for (const workload of shapeWorkloads(shapes, generator, members, 'new')) {
      if (!isChosen(options, 'new-shapes', workload.name)) continue;
      await this.#guarded(`${workload.name} on new processes`, async () => {
        this.rows.push(...(await compareOnNewProcesses(workload, setting)));
      });
    }
  }

  async #ready(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'ready')) return;
    await this.#guarded('ready', async () => {
      this.rows.push(...(await compareReadiness(options, (name) => this.#openSide(name), say)));
    });
  }

  async #snapshot(): Promise<void> {
    const { options, reference, say } = this.#context;
    if (!isChosen(options, 'snapshot')) return;
    const folder = dirname(reference.etcd);
    if (!['etcdctl', 'etcdutl'].every((tool) => existsSync(join(folder, tool)))) {
      this.notes.push(`snapshot: not measured, ${folder} lacks etcdctl or etcdutl`);
      return;
    }
    await this.#guarded('snapshot', async () => {
      const open = (name: Contender): Side => this.#openSide(name);
      this.rows.push(...(await compareSnapshots({ options, reference, open, say })));
    });
  }

  #largeValues(): Promise<void> {
    const { options, say } = this.#context;
    return this.#guarded('large-values', async () => {
      const open = (name: Contender, flags: readonly string[]): Side =>
        this.#openSide(name, 'plain', flags);
      this.rows.push(...(await compareLargeValues({ options, open, say })));
    });
  }

  #wear(): Promise<void> {
    const { options, say } = this.#context;
    return this.#guarded('wear', async () => {
      const daemonOf: ControlPlaneSetting['daemonOf'] = (name) => this.#daemonOf(name);
      this.rows.push(...(await compareWear({ options, daemonOf, say })));
    });
  }

  async #controlPlane(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'control-plane')) return;
    const missing = needControlPlane();
    if (missing !== undefined) {
      this.notes.push(`control-plane: not measured, ${missing}`);
      return;
    }
    await this.#guarded('control-plane', async () => {
      const daemonOf: ControlPlaneSetting['daemonOf'] = (name) => this.#daemonOf(name);
      this.rows.push(...(await compareControlPlanes({ options, daemonOf, say })));
      this.notes.push(
        'control-plane: three members with the production recipe and an encrypted backup, of which etcd has mutual TLS, users and compaction; every deployment converged, and the members agreed',
      );
    });
  }

  /** The setting of the suites about sick members. `--our-flags=--step-aside=false` measures the default instead. */
  #steppingAside(): ControlPlaneSetting {
    const daemonOf: ControlPlaneSetting['daemonOf'] = (name) => {
      const { executable, flags } = this.#daemonOf(name);
      const isOurs = name === 'ours' || name === 'window';
      return { executable, flags: isOurs ? ['--step-aside', ...flags] : flags };
    };
    return { ...this.#context, daemonOf };
  }

  async #sickMember(): Promise<void> {
    const { scenarios, tls } = this.#context.options;
    const chosen = Object.entries(SCENARIOS).filter(
      ([name]) => scenarios.length === 0 || scenarios.some((word) => name.includes(word)),
    );
    await this.#guarded('sick-member', async () => {
      const missing = need.programs('go') ?? need.diskFaults();
      if (missing !== undefined) throw new Error(missing);
      await buildGoLoad();
      this.notes.push(
        "sick-member: ours with --step-aside; etcd's Go client sends 100 requests a second, and begins a watch and four sessions on each member",
      );
      for (const isSecure of TLS_MODES[tls]) {
        for (const scenario of chosen) {
          await this.#guarded(scenario[0], async () => {
            this.rows.push(
              ...(await compareSickMembers(scenario, isSecure, this.#steppingAside())),
            );
          });
        }
      }
    });
  }

  #clients(): Promise<void> {
    const { options, say, onResult } = this.#context;
    const daemonOf: ControlPlaneSetting['daemonOf'] = (name) => this.#daemonOf(name);
    return this.#guarded('clients', async () => {
      const missing = needClients(options);
      if (missing !== undefined) throw new Error(missing);
      say('clients: installing the clients that are not in the cache');
      await installClients(options);
      this.notes.push(
        `clients: three members with the production recipe, of which etcd has mutual TLS, users and compaction; the sides ran ${options.isTogether ? 'at the same time' : 'in turn'}`,
      );
      for (const fault of faultsOf(options)) {
        await this.#guarded(fault, async () => {
          const result = await compareClients(fault, { options, daemonOf, say });
          this.faults.push(result);
          say(`\n${faultTable(result)}\n`);
          onResult?.();
        });
      }
    });
  }

  #controlPlaneStall(): Promise<void> {
    return this.#guarded('control-plane-stall', async () => {
      const missing = needControlPlane() ?? need.diskFaults();
      if (missing !== undefined) throw new Error(missing);
      this.rows.push(...(await compareStalledControlPlanes(this.#steppingAside())));
      this.notes.push(
        'control-plane-stall: three members as in control-plane, ours with --step-aside',
      );
    });
  }

  #falseAlarms(): Promise<void> {
    const { options, daemonOf, say } = this.#steppingAside();
    const { voters: members, firstPort, keys } = options;
    return this.#guarded('false-alarms', async () => {
      await using side = new Side({ name: 'ours', ...daemonOf('ours'), members, firstPort });
      this.#sides.add(side);
      await side.start();
      this.notes.push(`false-alarms: one round on ${members} of our members with --step-aside`);
      await checkFalseAlarms(side, keys, (line) => {
        say(line);
        this.notes.push(line);
      });
    });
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
      this.rows.push(...(await compareIdleCosts(options, (name) => this.#openSide(name))));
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
      this.rows.push(...(await compareStores(options, (name) => this.#openSide(name), say)));
    });
  }

  async #kubernetes(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'kubernetes')) return;
    const kinds = options.values === 'both' ? (['real', 'random'] as const) : [options.values];
    for (const values of kinds) {
      for (const isTls of TLS_MODES[options.tls]) {
        await this.#guarded(
          `kubernetes with ${values} pods${isTls ? ' and TLS' : ''}`,
          async () => {
            const open = (name: Contender, flags: readonly string[]): Side =>
              this.#openSide(name, isTls ? 'tls' : 'plain', flags);
            const { rows, note } = await compareKubernetes({ options, isTls, values, open, say });
            this.rows.push(...rows);
            this.notes.push(note);
          },
        );
      }
    }
  }

  #restart(): Promise<void> {
    const { options, say } = this.#context;
    return this.#guarded('restart', async () => {
      if (options.members === 1) throw new Error('the suite needs --members 3');
      const open = (name: Contender, flags: readonly string[]): Side =>
        this.#openSide(name, 'tls', flags);
      this.rows.push(...(await compareRestarts(options, open, say)));
    });
  }

  async #zooKeeper(): Promise<void> {
    const { options, reference, say } = this.#context;
    if (!isChosen(options, 'zookeeper')) return;
    const found = findZooKeeper(reference.zooKeeperJars, isInstalled('java'));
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

  async #queue(): Promise<void> {
    const { options, say } = this.#context;
    if (!isChosen(options, 'queue')) return;
    if (!isInstalled(REDIS_PROGRAM)) {
      this.notes.push(`queue: not measured, ${REDIS_PROGRAM} is not installed`);
      return;
    }
    await this.#guarded('queue', async () => {
      await using side = this.#openSide('ours', 'plain');
      await using server = new RedisServer(options.firstPort + PORTS_PER_SIDE);
      this.#sides.add(server);
      await side.start();
      await server.ready;
      const [ours, theirs] = [queueContestant(side), await bullContestant(server)];
      const setting = { ours, theirs, rounds: options.rounds, seconds: options.seconds, say };
      this.notes.push(await checkQueueDurability(setting));
      this.rows.push(...(await compareWithBullMq(setting)));
      this.rows.push(...(await compareQueueCosts(setting)));
    });
  }

  #hasH2load(suite: string): boolean {
    if (!this.#context.h2load) this.notes.push(`${suite}: not measured, h2load is not installed`);
    return this.#context.h2load;
  }
}
