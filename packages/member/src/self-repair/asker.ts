/** Sends one attempt's requests for a repair to all known members, and picks the response that counts. */
import type { ResolvedPorts } from '../member-ports.js';
import { errorOf } from '../ports/errors.js';
import type { ClusterId } from '../ports/ids.js';
import {
  decodeRepairAnswer,
  encodeRepairMessage,
  REPAIR_PATH,
  REPAIR_STORE_PATH,
  REPAIR_TICKET_PATH,
  ticketOf,
  type Decision,
  type RepairAnswer,
  type RepairRequest,
} from '../services/repair/protocol.js';
import type { RepairHost } from './ports.js';

const ASK_MS_MAX = 3000;
const PART_MS_MAX = 30_000;
const RETRY_MS = 250;
const REPEAT_LOG_MS = 10_000;
/** The limit on the URLs that are asked, which come from the network. */
const URLS_MAX = 64;
/** The cluster id is in the body, because a member that has lost everything does not know it. */
const ANY_CLUSTER = 0n as ClusterId;

export interface Response extends RepairAnswer {
  readonly url: string;
}

/** The order in which the decisions of followers count. One that lags may know too little, so "stranger" and "refused" count least. */
const WEIGHTS: Readonly<Record<Decision['type'], number>> = {
  identity: 5,
  store: 4,
  needsLogin: 3,
  waiting: 2,
  refused: 1,
  stranger: 0,
};

export class Asker {
  readonly #ports: Pick<ResolvedPorts, 'bootstrap' | 'clock' | 'logger'>;
  readonly #host: RepairHost;
  readonly #urls: Set<string>;
  readonly #ownUrls: readonly string[];
  #request: RepairRequest;
  /** When each reason for waiting was last logged. */
  readonly #loggedMs = new Map<string, number>();
  /** Whether a peer has responded that it does not know the request, as etcd and older releases do. */
  hasOlderPeer = false;

  constructor(
    request: Omit<RepairRequest, 'secret'>,
    urls: readonly string[],
    ports: Pick<ResolvedPorts, 'bootstrap' | 'clock' | 'logger'>,
    host: RepairHost,
  ) {
    this.#request = { ...request, secret: host.newSecret() };
    this.#urls = new Set(urls);
    this.#ownUrls = request.peerUrls;
    this.#ports = ports;
    this.#host = host;
    host.serve(REPAIR_TICKET_PATH, ticketOf(this.#request.secret));
  }

  /** The peer URLs of the other members, as far as they are known. */
  get urls(): readonly string[] {
    const known = new Set([...this.#urls, ...this.#host.callers()]);
    return [...known].filter((url) => !this.#ownUrls.includes(url)).slice(0, URLS_MAX);
  }

  knowsPeers(): boolean {
    return this.urls.length > 0;
  }

  /** Resolves with undefined if no member responds. */
  async ask(): Promise<Response | undefined> {
    const asked = this.urls;
    const responses = (await Promise.all(asked.map((url) => this.#askAt(url)))).flat();
    const weightOf = ({ decision, isLeader }: Response): number =>
      WEIGHTS[decision.type] + (isLeader || decision.type === 'identity' ? 10 : 0);
    const [best] = responses.toSorted((a, b) => weightOf(b) - weightOf(a));
    const known = responses.filter(({ decision }) => decision.type !== 'stranger');
    for (const { peerUrls } of known.flatMap(({ members }) => members)) {
      for (const url of peerUrls) this.#urls.add(url);
    }
    // The leader may be among the members that have just become known.
    return best?.isLeader === false && this.urls.length > asked.length ? this.ask() : best;
  }

  /** Rejects if the leader cannot be reached. Resolves with undefined if it no longer has this copy. */
  async fetchPart(url: string, index: number, offset: number): Promise<Uint8Array | undefined> {
    const body = encodeRepairMessage({ secret: this.#request.secret, index, offset });
    const question = { clusterId: ANY_CLUSTER, body };
    const response = await this.#ports.bootstrap.get(
      url + REPAIR_STORE_PATH,
      PART_MS_MAX,
      question,
    );
    return response.status === 200 ? response.body : undefined;
  }

  useToken(token: string): void {
    this.#request = { ...this.#request, token };
  }

  /** Logs the reason, as a warning if there is a hint for the operator, and pauses before the next request. */
  wait(reason: string, hint?: string, pauseMs: number = RETRY_MS): Promise<void> {
    const { clock, logger } = this.#ports;
    const nowMs = clock.monotonicMs();
    for (const [each, ms] of this.#loggedMs)
      if (nowMs - ms >= REPEAT_LOG_MS) this.#loggedMs.delete(each);
    if (!this.#loggedMs.has(reason)) {
      this.#loggedMs.set(reason, nowMs);
      const fields = { reason, ...(hint !== undefined && { hint }) };
      logger.log(hint === undefined ? 'info' : 'warn', 'autopilot waits for the cluster', fields);
    }
    return new Promise((resolve) => {
      clock.after(pauseMs, resolve);
    });
  }

  async #askAt(url: string): Promise<readonly Response[]> {
    const question = { clusterId: ANY_CLUSTER, body: encodeRepairMessage(this.#request) };
    try {
      const { status, body } = await this.#ports.bootstrap.get(
        url + REPAIR_PATH,
        ASK_MS_MAX,
        question,
      );
      this.hasOlderPeer ||= status === 404;
      const answer = status === 200 ? decodeRepairAnswer(body) : undefined;
      return answer === undefined ? [] : [{ ...answer, url }];
    } catch (error) {
      this.#ports.logger.log('debug', 'a peer did not respond', { url, error: errorOf(error) });
      return [];
    }
  }
}
