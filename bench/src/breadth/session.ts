/** Runs rows of one scene on a new member of one side. */
import { Cluster, DaemonProcess, eventually } from '@kv/harness';
import { measuredOptions, type Daemon } from '../measured-member.js';
import { grpcApi, type Api, type Login } from './api.js';
import type { Data } from './data.js';
import { Meter, type Cost } from './meter.js';
import { SCENES } from './scenes.js';
import { revisionOf, type Row, type SceneName, type Stage } from './stage.js';

/** A row that hangs must not hold up the others. */
const ROW_MS_MAX = 120_000;
/** A new member's ID depends on its peer URL and the current second, and that of a removed member is refused. */
const UNUSED_PORTS = 495;
const IDS_PER_RUN = 1_000_000n;

export interface SessionOptions extends Daemon {
  readonly isOurs: boolean;
  readonly scene: SceneName;
  readonly data: Data;
  /** The first of 500 ports. */
  readonly port: number;
}

const urlOf = (port: number): string => `http://127.0.0.1:${port}`;

export class Session implements AsyncDisposable {
  readonly #options: SessionOptions;
  readonly #cluster: Cluster;
  readonly #login: Login = { token: undefined };
  readonly #shared = new Map<string, AsyncDisposable>();
  #size = 0;
  #oldRevision = 0n;
  #runs = 0;
  #peerUrls = 0;

  static async start(options: SessionOptions): Promise<Session> {
    const { isOurs, scene, port, flags = [] } = options;
    const { flags: ofBoth = [], ourFlags = [] } = SCENES[scene];
    const sceneFlags = [...ofBoth, ...(isOurs ? ourFlags : [])];
    const cluster = await Cluster.start({
      ...measuredOptions({ ...options, flags: [...sceneFlags, ...flags] }),
      members: [{ clientUrl: urlOf(port), peerUrl: urlOf(port + 1) }],
    });
    cluster.member(0).process.keepOnlyLogTail();
    return new Session(options, cluster);
  }

  private constructor(options: SessionOptions, cluster: Cluster) {
    this.#options = options;
    this.#cluster = cluster;
  }

  async growTo(size: number): Promise<void> {
    const { scene, data } = this.#options;
    const growth = { login: this.#login, data, from: this.#size, size };
    const grown = await this.#connected((api) => SCENES[scene].grow({ api, ...growth }));
    this.#oldRevision = grown ?? 0n;
    this.#size = size;
  }

  run(row: Row, isMeasured: boolean): Promise<Cost> {
    const { isOurs, data, port } = this.#options;
    const cluster = this.#cluster;
    const spare = { clientUrl: urlOf(port + 2), peerUrl: urlOf(port + 3) };
    const running = (): number[] =>
      cluster.members.filter(({ isRunning }) => isRunning).map(({ process }) => process.pid);
    this.#runs += 1;
    return this.#connected(async (direct) => {
      const stage: Stage = {
        size: this.#size,
        data,
        prefix: `/run${this.#runs}/`,
        firstId: BigInt(this.#runs) * IDS_PER_RUN,
        revision: await revisionOf(direct),
        oldRevision: this.#oldRevision,
        unusedPeerUrl: () => urlOf(port + 5 + (this.#peerUrls++ % UNUSED_PORTS)),
        found: [],
        isOurs,
        cluster,
        member: cluster.member(0),
        spare,
        login: this.#login,
        direct,
        proxy: () => this.#startProxy(),
        shared: (name, open) => this.#share(name, open),
        meter: new Meter(running),
        isMeasured,
      };
      const late = new Promise<never>((_, reject) => {
        AbortSignal.timeout(ROW_MS_MAX).onabort = () => {
          reject(new Error(`no result within ${ROW_MS_MAX / 1000} s`));
        };
      });
      return Promise.race([row.run(stage), late]);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const opened of this.#shared.values()) await opened[Symbol.asyncDispose]();
    await this.#cluster.close();
  }

  async #connected<T>(work: (api: Api) => Promise<T>, url?: string): Promise<T> {
    const api = grpcApi(url ?? this.#cluster.member(0).clientUrl, this.#login);
    try {
      return await work(api);
    } finally {
      api.close();
    }
  }

  async #share<T extends AsyncDisposable>(name: string, open: () => Promise<T>): Promise<T> {
    if (!this.#shared.has(name)) this.#shared.set(name, await open());
    return this.#shared.get(name) as T;
  }

  async #startProxy(): ReturnType<Stage['proxy']> {
    const url = urlOf(this.#options.port + 4);
    const args = [
      'grpc-proxy',
      'start',
      `--endpoints=${this.#cluster.member(0).endpoint}`,
      `--listen-addr=${new URL(url).host}`,
      `--data-dir=${this.#cluster.path('proxy')}`,
    ];
    const { pid } = await this.#share('proxy', () =>
      Promise.resolve(new DaemonProcess({ ...measuredOptions(this.#options), args })),
    );
    await eventually(() => this.#connected(revisionOf, url));
    return { url, meter: new Meter(() => [pid]) };
  }
}
