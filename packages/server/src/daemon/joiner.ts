/** Connects the join procedure (`--join`) to the daemon: to its peer listeners, its data directory and its running member. */
import { randomUUID } from 'node:crypto';
import type { RequestListener } from 'node:http';
import { systemClock, type Logger } from '@kv/base';
import { enforce, PreflightError, type CheckResult } from '@kv/base/preflight';
import type { Member } from '@kv/member';
import type { BootstrapNetwork, Joining, MemberConfig, StartProgress } from '@kv/member';
import type { DaemonConfig } from '../config/daemon-config.js';
import { ClusterClient } from '../join/cluster-client.js';
import type { JoinSettings } from '../join/credentials.js';
import { PROBE_PATH, askAsPeer, peerChecks } from '../join/peer-checks.js';
import { JoinError, UrlInUseError, type MemberList } from '../join/ports.js';
import { joinAsLearner } from '../join/procedure.js';
import { recordFile } from '../join/record-file.js';
import { examineJoin } from '../preflight/join.js';
import { Promoter } from './promoter.js';
import { StartError } from './start-error.js';

/** Why a join has ended, and what it has learned about the cluster. */
type JoinFailure = Partial<Pick<UrlInUseError, 'clusterId' | 'peerUrls' | 'memberId'>> & {
  readonly error: Error;
};

export class Joiner {
  /** The addresses of `--join`. */
  readonly addresses: readonly string[];
  readonly #config: MemberConfig;
  readonly #daemon: DaemonConfig;
  readonly #network: Pick<BootstrapNetwork, 'get'>;
  readonly #logger: Logger;
  readonly #report: (progress: StartProgress) => void;
  readonly #cluster: ClusterClient;
  /** The addresses of `--join` without this member's own, so that all members can be given the same list. */
  readonly #addresses: readonly string[];
  readonly #probeText: string = randomUUID();
  readonly #promoter: Promoter;
  /** The outcomes that the checks have logged. They run again before each attempt to add the learner. */
  readonly #logged = new Set<string>();

  constructor(
    settings: JoinSettings,
    { member: config, daemon }: { readonly member: MemberConfig; readonly daemon: DaemonConfig },
    network: Pick<BootstrapNetwork, 'get'>,
    logger: Logger,
    report: (progress: StartProgress) => void,
  ) {
    this.addresses = settings.addresses;
    this.#promoter = new Promoter(config, logger, report);
    this.#report = report;
    this.#config = config;
    this.#daemon = daemon;
    this.#network = network;
    this.#logger = logger;
    this.#addresses = settings.addresses.filter((url) => !config.advertiseClientUrls.includes(url));
    this.#cluster = new ClusterClient({
      settings,
      requestTimeoutMs: config.requestTimeoutMs,
      askAsPeer: (url) => askAsPeer(url, { network }),
    });
  }

  /** Wraps the handler of the peer listeners, to respond to this member's own probe and to notice connections of other members. */
  observe(next: RequestListener): RequestListener {
    const observed = this.#promoter.observe(next);
    return (request, response) => {
      if (request.url === PROBE_PATH) {
        response.end(this.#probeText);
        return;
      }
      observed(request, response);
    };
  }

  /** Adds the member as a learner. After a failure, the member's state machine decides whether a repair can help. */
  async run(): Promise<Joining | JoinFailure> {
    const { name, initialAdvertisePeerUrls: peerUrls, maxLearners, dataDir } = this.#config;
    const logger = this.#logger;
    try {
      return await joinAsLearner(
        { name, peerUrls, maxLearners, addresses: this.#addresses },
        {
          cluster: this.#cluster,
          peers: peerChecks({ network: this.#network, logger, probeText: this.#probeText }),
          records: recordFile(dataDir),
          preflight: (url, cluster) => this.#preflight(url, cluster),
          clock: systemClock,
          logger,
          report: this.#report,
        },
      );
    } catch (error) {
      if (!(error instanceof JoinError)) throw error;
      const { message, hint } = error;
      const title = 'failed to join the cluster';
      const failure = { error: new StartError(title, message, hint === undefined ? {} : { hint }) };
      if (!(error instanceof UrlInUseError)) return failure;
      const { clusterId, peerUrls, memberId } = error;
      return { ...failure, clusterId, peerUrls, memberId };
    } finally {
      this.#cluster.close();
    }
  }

  async #preflight(url: string, { members }: MemberList): Promise<void> {
    const size = await this.#cluster.storeSize(url).catch(() => undefined);
    const results = await examineJoin({ members, size }, this.#config, this.#daemon, this.#network);
    const keyOf = ({ check, outcome }: CheckResult): string => `${check} ${outcome}`;
    const news = results.filter((result) => !this.#logged.has(keyOf(result)));
    try {
      enforce('join', news, this.#logger);
    } catch (error) {
      throw error instanceof PreflightError ? new JoinError(error.message, error.hint) : error;
    }
    for (const result of news) this.#logged.add(keyOf(result));
  }

  /** Resolves when the started member is a voter, or has failed or withdrawn. */
  async promote(member: Member): Promise<void> {
    try {
      await this.#promoter.promote(member, { urls: this.#addresses, cluster: this.#cluster });
    } finally {
      this.#cluster.close();
    }
  }
}
