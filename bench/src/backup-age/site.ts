/** Three members with the default backup interval and a backup of a given age, and the measurements on them. */
import { copyFileSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import {
  ageBackup,
  ageStores,
  BucketServer,
  Cluster,
  eventually,
  freePort,
  KVCTL,
  KVUTL,
  ROOT,
  run,
  succeed,
  type Member,
} from '@kv/harness';
import type { Pauses } from '../pauses/probe.js';
import { familyAnonymousBytesOf, familyMicrosOf } from '../proc.js';
import { median } from '../statistics.js';

export interface SitePlan {
  readonly target: string;
  readonly days: number;
  /** Whether `snapshot list` also runs with its checks, for which each file in a folder needs an inode and a block. */
  readonly checks: boolean;
}

const ROUND_MS = 30_000;
const MARKS_MS = 3000;
const PATIENT = { timeoutMs: 3_600_000 };
const MIB = 1024 * 1024;

const outlineOf = ({ dataDir }: Member): string => join(dataDir, 'member', 'backup-outline');
const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);

/** The CPU time of the commands that this process has waited for. */
function commandSeconds(): number {
  const fields = readFileSync('/proc/self/stat', 'utf8').replace(/.*\) /s, '').split(' ');
  return sum(fields.slice(13, 15).map(Number)) / 100;
}

export class Site implements AsyncDisposable {
  readonly name: string;
  readonly figures: Map<string, number> = new Map();
  readonly #plan: SitePlan;
  readonly #cluster: Cluster;
  readonly #bucket: BucketServer | undefined;
  readonly #address: string;
  readonly #probePorts: number[] = [];
  #restorableTime = '';

  static async create(plan: SitePlan): Promise<Site> {
    const aged = {
      raftIndex: 100_000_000,
      revision: 100_000_000,
      formerMembers: 0,
      deletedMebibytes: 0,
    };
    const cluster = await Cluster.create({ lineTimeoutMs: PATIENT.timeoutMs });
    await ageStores(cluster.members, aged);
    return new Site(plan, cluster, plan.target === 's3' ? await BucketServer.start() : undefined);
  }

  private constructor(plan: SitePlan, cluster: Cluster, bucket: BucketServer | undefined) {
    this.name = `${plan.target}, ${plan.days} d`;
    this.#plan = plan;
    this.#cluster = cluster;
    this.#bucket = bucket;
    this.#address = bucket?.address ?? cluster.path('backup');
  }

  /** Lets the cluster write its first full backup, and stops it. */
  async found(): Promise<void> {
    const probe = pathToFileURL(join(ROOT, 'bench', 'dist', 'pauses', 'probe.js'));
    for (const member of this.#cluster.members) {
      const port = await freePort();
      this.#probePorts.push(port);
      member.args = [
        `--backup-dir=${this.#address}`,
        '--backup-keep=9999',
        '--backup-verify-interval=0',
      ];
      member.env = {
        ...BucketServer.envOf(member.name),
        // The warm-up would add the same CPU time to every age, and so hide a difference. So would a frequent probe.
        KV_WARM_UP: 'off',
        KV_PROBE_PERIODS_MS: '250,250,5,250',
        KV_PROBE_PORT: String(port),
        NODE_OPTIONS: `--import=${probe.href}`,
      };
    }
    await this.#cluster.start();
    await this.#backedUp(await this.#cluster.leader());
    await Promise.all(this.#cluster.members.map((member) => member.stop()));
  }

  age(): void {
    const age = { days: this.#plan.days, isHollow: !this.#plan.checks };
    this.#record('files', this.#bucket?.age(age) ?? ageBackup(this.#address, age));
  }

  /** The future leader surveys the backup as a new member does. The others get its outline, as if they had run all along. */
  async survey(): Promise<void> {
    const [first, ...others] = this.#cluster.three;
    first.launch();
    let peakBytes = 0;
    for (let outline = ''; !outline.endsWith(']\n');) {
      await sleep(1000);
      peakBytes = Math.max(peakBytes, familyAnonymousBytesOf(first.process.pid));
      outline = readFileSync(outlineOf(first), { encoding: 'utf8', flag: 'a+' });
    }
    this.#record('start with a survey, CPU s', familyMicrosOf(first.process.pid) / 1e6);
    this.#record('start with a survey, peak MiB', peakBytes / MIB);
    for (const member of others) copyFileSync(outlineOf(first), outlineOf(member));
  }

  /** Starts the other members. All sites must do this together, because a young process uses more CPU time than one that has run for minutes. */
  async start(): Promise<void> {
    const [first] = this.#cluster.three;
    await this.#cluster.start();
    await eventually(() => this.#cluster.lead(first), PATIENT);
    // A restore by time needs time marks on both sides, and members make two a second.
    await sleep(MARKS_MS);
    this.#restorableTime = new Date().toISOString();
    await sleep(MARKS_MS);
    await this.#backedUp(first);
    if (
      this.#cluster.members.some(({ process }) => process.stderr.includes('began a new history'))
    ) {
      throw new Error(`${this.name}: the cluster does not continue the aged history`);
    }
  }

  /** The only load is one put in each round, so that there is something to back up. */
  async idle(minutes: number): Promise<void> {
    const { members } = this.#cluster;
    const leader = await this.#cluster.leader();
    const total = (read: (pid: number) => number): number =>
      sum(members.map(({ process }) => read(process.pid)));
    const term = async (): Promise<number> => Number((await leader.client.status()).raftTerm);
    await this.#longestIterationMs();
    const [termBefore, microsBefore] = [await term(), total(familyMicrosOf)];
    this.#bucket?.requests.splice(0);
    const bytes: number[] = [];
    const requests = { leader: [] as number[], follower: [] as number[] };
    for (let round = 0; round < (minutes * 60_000) / ROUND_MS; round++) {
      await Promise.all([
        eventually(() => leader.client.put('key', 'value'), PATIENT),
        sleep(ROUND_MS),
      ]);
      bytes.push(total(familyAnonymousBytesOf));
      const sent = this.#bucket?.requests.splice(0) ?? [];
      for (const member of members) {
        const count = sent.filter(({ user }) => user === member.name).length;
        requests[member === leader ? 'leader' : 'follower'].push(count);
      }
    }
    this.#record(
      'idle CPU time, ms/s',
      (total(familyMicrosOf) - microsBefore) / (minutes * 60_000),
    );
    this.#record('idle memory, MiB', sum(bytes) / bytes.length / MIB);
    this.#record('elections', (await term()) - termBefore);
    this.#record('most CPU time in 250 ms, ms', await this.#longestIterationMs());
    if (this.#bucket === undefined) return;
    // The median is an ordinary round. The mean includes the rounds that list the newest run.
    for (const [role, counts] of Object.entries(requests)) {
      this.#record(`requests per round, ${role}, median`, median(counts));
      this.#record(`requests per round, ${role}, mean`, sum(counts) / counts.length);
    }
  }

  async changeLeader(): Promise<void> {
    const next = this.#cluster.member(1);
    await eventually(() => this.#cluster.lead(next), PATIENT);
    await this.#backedUp(next);
    this.#record('longest iteration with a new leader, CPU ms', await this.#longestIterationMs());
  }

  /** No other child of this process may exit meanwhile. */
  async timeCommands(): Promise<void> {
    const options = { ...PATIENT, env: BucketServer.envOf('kvutl') };
    const time = async (name: string, command: () => Promise<unknown>): Promise<void> => {
      const [before, beginMs] = [commandSeconds(), performance.now()];
      try {
        await command();
      } catch (error) {
        // The other figures took many minutes, so they are still printed.
        process.stderr.write(`${this.name}: ${name} failed: ${String(error)}\n`);
        process.exitCode = 1;
        return;
      }
      this.#record(`${name}, CPU s`, commandSeconds() - before);
      this.#record(`${name}, elapsed s`, (performance.now() - beginMs) / 1000);
    };
    const snapshot =
      (verb: string, ...flags: readonly string[]) =>
      () =>
        succeed(KVUTL, ['snapshot', verb, this.#address, ...flags], options);
    // The exit code of `doctor` reflects its findings, such as the lack of TLS.
    await time('doctor', () => run(KVCTL, [...this.#cluster.ctlArgs, 'doctor'], options));
    await time('list --skip-hash-check', snapshot('list', '--skip-hash-check'));
    if (this.#plan.checks) await time('list', snapshot('list'));
    await time('restore', snapshot('restore', `--data-dir=${this.#cluster.path('restored')}`));
    const at = `--at=${this.#restorableTime}`;
    await time(
      'restore --at TIME',
      snapshot('restore', at, `--data-dir=${this.#cluster.path('at')}`),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.close();
    await this.#bucket?.[Symbol.asyncDispose]();
  }

  #record(what: string, value: number): void {
    this.figures.set(what, value);
    process.stderr.write(`${this.name}: ${what}: ${value.toFixed(2)}\n`);
  }

  /** Waits until a new write is in the backup. */
  async #backedUp({ client, clientUrl }: Member): Promise<void> {
    const revision = await eventually(() => client.put('key', 'value'), PATIENT);
    for (let attempt = 0; attempt < 300; attempt++) {
      const { backup } = (await (await fetch(`${clientUrl}/backup`)).json()) as {
        backup: { revision: string } | null;
      };
      if (BigInt(backup?.revision ?? 0) >= revision) return;
      await sleep(1000);
    }
    throw new Error(`the backup does not advance\n${this.#cluster.logs()}`);
  }

  async #longestIterationMs(): Promise<number> {
    const all = await Promise.all(this.#probePorts.map((port) => json(connect(port, '127.0.0.1'))));
    return Math.max(...(all as Pauses[]).map(({ turnProcessorMs }) => turnProcessorMs));
  }
}
