/** Runs a real control plane on etcd with a follower beside it, and uses the follower for an undo and for a move. Every failed check throws. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { ctlArgs, freePorts, Member, type Cluster } from '@kv/harness';
import {
  compact,
  ControlPlane,
  deploy,
  PATIENT_FLAGS,
  revisionOf,
  untilConverged,
  type ControlPlaneOptions,
} from '@kv/harness/kubernetes';
import { APPS, CORE, list, SHOP } from '../kubernetes/namespace/shop.js';
import { RunningKvctl, runKvctl, STOP_THE_SOURCE } from './running-command.js';

const PODS_PER_NODE = 20;
const LEDGER = '/api/v1/namespaces/default/configmaps';
/** The move waits for this many acknowledged writes before it, and again after it. */
const WRITES_MIN = 20;

export const ROUNDS = ['undo', 'promote'] as const;
export type Round = (typeof ROUNDS)[number];

export interface DrillOptions extends Pick<ControlPlaneOptions, 'ports'> {
  /** The daemon of the source. */
  readonly program: string;
  readonly pods: number;
  readonly rounds: readonly Round[];
  readonly log: (line: string) => void;
}

export async function runDrill(options: DrillOptions): Promise<void> {
  const { ports, program, pods, rounds } = options;
  await using plane = await ControlPlane.start({
    ports,
    program,
    nodes: 1 + Math.ceil(pods / PODS_PER_NODE),
    memberFlags: PATIENT_FLAGS,
    // The drill compacts the history itself, so that it knows what etcd no longer has.
    apiServerFlags: ['--etcd-compaction-interval=0'],
  });
  assert.ok(plane.cluster);
  await using drill = new Drill(plane, plane.cluster, options);
  await drill.follow();
  await drill.deploy(1);
  if (rounds.includes('undo')) await drill.undo();
  if (rounds.includes('promote')) await drill.promote();
}

class Drill implements AsyncDisposable {
  readonly #plane: ControlPlane;
  readonly #source: Cluster;
  readonly #options: DrillOptions;
  readonly #processes = new AsyncDisposableStack();
  #followerUrl = '';

  constructor(plane: ControlPlane, source: Cluster, options: DrillOptions) {
    this.#plane = plane;
    this.#source = source;
    this.#options = options;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#processes.disposeAsync();
  }

  async follow(): Promise<void> {
    this.#followerUrl = await this.#startMember('follow', this.#source.clientUrls);
    await this.#catchUp();
  }

  deploy(version: number): Promise<void> {
    const { pods } = this.#options;
    return deploy(this.#plane, { namespace: SHOP, pods, version, deployments: Math.min(5, pods) });
  }

  async undo(): Promise<void> {
    const [plane, source] = [this.#plane, this.#source];
    const before = await this.#objects();
    const to = `--to=${await revisionOf(source)}`;
    await plane.api.call(CORE, { method: 'DELETE' });
    await plane.until(
      'the namespace is gone',
      async () => (await plane.api.send(CORE)).status === 404,
    );
    const revision = await revisionOf(source);
    await this.#catchUp();
    await compact(source, revision);
    const undo = [...this.#accessTo(source.clientUrls), 'undo', `--namespace=${SHOP}`, to, '--yes'];
    assert.match((await runKvctl(undo)).stderr, /required revision has been compacted/);
    await this.#succeed([...undo, `--follower=${this.#followerUrl}`]);
    await plane.until('every object is back with its UID', async () => {
      assert.deepEqual(await this.#objects(), before);
      return true;
    });
    assert.equal((await untilConverged(plane, SHOP)).length, this.#options.pods);
    this.#options.log(
      `etcd had compacted the namespace away. Its ${before.length} objects are back, and its pods run.`,
    );
  }

  async promote(): Promise<void> {
    const [plane, source, { log }] = [this.#plane, this.#source, this.#options];
    await this.#succeed(this.#atFollower('trial', '--compare'));
    await using writer = new Writer(plane);
    await writer.advance();
    // The API server is killed in the middle of the writes, as it is when its manifest is moved away.
    await plane.api.service.stop();
    const revision = await revisionOf(source);
    await using command = new RunningKvctl(this.#atFollower('promote'));
    await command.prints(STOP_THE_SOURCE);
    await Promise.all(source.members.map((member) => member.kill()));
    const { code, stdout, stderr } = await command.result;
    assert.equal(code, 0, stderr);
    log(`$ kvctl promote\n${stdout}`);
    assert.ok(Number(/continue at revision (\d+)/.exec(stdout)?.[1]) >= revision, stdout);

    const endpoints = [this.#followerUrl, await this.#startMember('join', [this.#followerUrl])];
    plane.api.useEndpoints(endpoints);
    await plane.api.restart();
    await writer.advance();
    await this.deploy(2);
    const count = await writer.verify();
    log(
      `The control plane runs on the promoted follower and a member that has joined it. All ${count} acknowledged writes have kept their revisions, and a rollout has completed.`,
    );
  }

  /** Starts a process of this store with the source's certificates, and returns its client URL. */
  async #startMember(how: 'follow' | 'join', endpoints: readonly string[]): Promise<string> {
    const { tls, args } = this.#source.member(0);
    const root = this.#source.authority.issue('root', { file: how });
    const { ports = freePorts } = this.#options;
    const [clientUrl = '', peerUrl = ''] = (await ports(2)).map(
      (port) => `https://127.0.0.1:${port}`,
    );
    const member = await Member.start({
      name: how,
      dataDir: this.#source.path(how),
      clientUrl,
      peerUrl,
      tls,
      args: [...args.filter((flag) => flag.startsWith('--peer-cert-allowed-cn')), ...PATIENT_FLAGS],
      clusterArgs: [
        ...[`--${how}=${endpoints.join()}`, `--${how}-cacert=${root.authorityFile}`],
        ...[`--${how}-cert=${root.certFile}`, `--${how}-key=${root.keyFile}`],
      ],
    });
    return this.#processes.use(member).clientUrl;
  }

  #atFollower(...args: readonly string[]): readonly string[] {
    return [...this.#accessTo([this.#followerUrl]), ...args];
  }

  /** `RunningKvctl` sets the timeouts in variables, and `kvctl` refuses a setting that is also given as a flag. */
  #accessTo(urls: readonly string[]): readonly string[] {
    const { credentials } = this.#source.member(0);
    return ctlArgs(urls, credentials).filter((flag) => !flag.includes('-timeout='));
  }

  #catchUp(): Promise<void> {
    return this.#plane.until(
      'the follower is current',
      async () => (await runKvctl(this.#atFollower('get', 'any'))).code === 0,
    );
  }

  async #succeed(args: readonly string[]): Promise<void> {
    const { code, stdout, stderr } = await runKvctl(args);
    assert.equal(code, 0, stdout + stderr);
    const shown = args.filter((arg) => !/^--(endpoints|cacert|cert|key)=/.test(arg));
    this.#options.log(`$ kvctl ${shown.join(' ')}\n${stdout}`);
  }

  async #objects(): Promise<readonly string[]> {
    const paths = [`${APPS}/deployments`, `${CORE}/services`, `${CORE}/secrets`];
    const lists = await Promise.all(paths.map((path) => list(this.#plane, path)));
    return lists.flat().map(({ metadata }) => `${metadata.name} ${metadata.uid}`);
  }
}

/** Creates ConfigMaps one after the other, and remembers the revision of each that the API server has acknowledged. */
class Writer implements AsyncDisposable {
  readonly #plane: ControlPlane;
  readonly #acknowledged = new Map<string, number>();
  readonly #done: Promise<void>;
  #isStopped = false;

  constructor(plane: ControlPlane) {
    this.#plane = plane;
    this.#done = this.#write();
  }

  advance(): Promise<void> {
    const wanted = this.#acknowledged.size + WRITES_MIN;
    return this.#plane.until('writes are acknowledged', () =>
      Promise.resolve(this.#acknowledged.size >= wanted),
    );
  }

  /** Stops writing, and returns the number of writes that it has checked. */
  async verify(): Promise<number> {
    await this[Symbol.asyncDispose]();
    const stored = new Map(
      (await list(this.#plane, LEDGER)).map(({ metadata }) => [
        metadata.name,
        Number(metadata.resourceVersion),
      ]),
    );
    let last = 0;
    for (const [name, revision] of this.#acknowledged) {
      assert.equal(stored.get(name), revision, `the revision of ${name}`);
      assert.ok(revision > last, `the revision went back from ${last} to ${revision}`);
      last = revision;
    }
    return this.#acknowledged.size;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  async #write(): Promise<void> {
    for (let count = 0; !this.#isStopped; count++) {
      const name = `write-${count}`;
      const text = await this.#plane.api
        .call(LEDGER, { method: 'POST', body: { metadata: { name } } })
        .catch(() => undefined);
      if (text !== undefined) {
        const { metadata } = JSON.parse(text) as { metadata: { resourceVersion: string } };
        this.#acknowledged.set(name, Number(metadata.resourceVersion));
      }
      await delay(text === undefined ? 250 : 25);
    }
  }
}
