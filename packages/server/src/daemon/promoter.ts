/** Has the running member promoted if it is a learner, for `--join` and for `--auto-promote`. */
import type { RequestListener } from 'node:http';
import { systemClock, type Logger } from '@kv/base';
import type { ClusterId, Member, MemberConfig, MemberId, StartProgress } from '@kv/member';
import { CallError } from '../join/ports.js';
import { becomeVoter, type PromotionPorts } from '../join/promotion.js';

/** Where a learner asks for its promotion. */
interface Route {
  readonly urls: readonly string[];
  readonly cluster: PromotionPorts['cluster'];
}

/** The member asks the leader over the peer port, as it would for a client with a certificate. So it needs no credential of root. */
function ownRoute(member: Member, config: MemberConfig): Route {
  const { peerApi } = member;
  const clusterId = member.view().clusterId as ClusterId;
  const promote = (_url: string, id: MemberId): Promise<void> =>
    new Promise((resolve, reject) => {
      const failed = (why: string): void => {
        timer.cancel();
        reject(new CallError('unknown', `the cluster has not promoted this member: ${why}`));
      };
      const promoted = (): void => {
        timer.cancel();
        resolve();
      };
      // Raft may lose the proposal without telling anybody.
      const timer = systemClock.after(config.requestTimeoutMs, () => {
        cancel();
        failed('timedOut');
      });
      const cancel = peerApi.promotion.promote(id, { promoted, failed }, { mayProposeHere: true });
    });
  return {
    urls: config.initialAdvertisePeerUrls,
    cluster: { list: () => Promise.resolve({ clusterId, members: peerApi.members() }), promote },
  };
}

export class Promoter {
  readonly #config: MemberConfig;
  readonly #logger: Logger;
  readonly #report: (progress: StartProgress) => void;
  #wasDialled = false;

  constructor(config: MemberConfig, logger: Logger, report: (progress: StartProgress) => void) {
    this.#config = config;
    this.#logger = logger;
    this.#report = report;
  }

  /** Wraps the handler of the peer listeners, to notice connections of other members. */
  observe(next: RequestListener): RequestListener {
    return (request, response) => {
      this.#wasDialled ||= request.url?.startsWith('/raft/stream/') === true;
      next(request, response);
    };
  }

  /** Resolves when the started member is a voter, or has failed or withdrawn. */
  promote(
    member: Member,
    { urls, cluster }: Route = ownRoute(member, this.#config),
  ): Promise<void> {
    const { memberId, clusterId } = member.view();
    let hasCaughtUp = false;
    let hasFailed = false;
    // Neither promise ever rejects.
    void member.ready.then(() => (hasCaughtUp = true));
    void member.failed.then(() => (hasFailed = true));
    return becomeVoter(urls, {
      cluster,
      clock: systemClock,
      logger: this.#logger,
      report: this.#report,
      learner: {
        memberId: memberId as MemberId,
        clusterId: clusterId as ClusterId,
        members: () => member.peerApi.members(),
        hasCaughtUp: () => hasCaughtUp,
        wasDialled: () => this.#wasDialled,
        hasFailed: () => hasFailed || member.startProgress()?.phase === 'withdrawn',
      },
    });
  }
}
