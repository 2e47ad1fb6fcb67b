/** The steps of a start with `--follow`: it builds the first store from a snapshot of the source, and attaches the follower to the member. */
import type { RequestListener } from 'node:http';
import { lineageOfRestore } from '@kv/backup';
import { errorOf, sleep, systemClock, systemRandom, type EtcdUrl, type Logger } from '@kv/base';
import { checkPeerCertificates, resultsOf } from '@kv/base/preflight';
import type { Member, BootstrapNetwork, MemberConfig, StartProgress } from '@kv/member';
import { Follower, FollowerDirectory, FollowError, kindOf, SourceMembers } from '@kv/member/follow';
import { snapshotBackoffMs, stageNewStore } from '@kv/member/follow';
import type { Feed, FollowSettings, Source } from '@kv/member/follow';
import type { DaemonConfig } from '../config/daemon-config.js';
import type { FollowConfig } from '../config/follow.js';
import { grpcSource } from '../follow/grpc-source.js';
import { ownCertificateVerdicts } from '../preflight/own-certificates.js';
import { prepareDataDir } from './data-dir.js';
import { FormerPlace, type Place } from './former-place.js';
import type { FoundingGuard } from './second-founding.js';
import { StartError } from './start-error.js';
import type { StoreReplaced } from './store-replaced.js';

const BUFFER_BYTES_MAX: number = 256 * 1024 * 1024;
const CONNECT_RETRY_MS = 1000;
/** The members of a running cluster connect to a peer within this time. */
const LISTEN_MS = 1500;
const LEFTOVER_HINT =
  'replace the --follow flags with --join and the client URLs of the other members, or remove them if there are none';
const TITLE = 'failed to follow the source';

export interface FollowingOptions {
  readonly network: Pick<BootstrapNetwork, 'get'>;
  /** Returns the peer URLs of the members that have connected to this process. */
  readonly callers: () => readonly string[];
  readonly daemon: Pick<DaemonConfig, 'peerTls' | 'peerClientFiles'>;
  readonly config: MemberConfig;
  readonly follow: FollowConfig;
  readonly listenClientUrls: readonly EtcdUrl[];
  readonly logger: Logger;
  readonly budgetBytes: number;
  readonly report: (progress: StartProgress) => void;
}

export class Following {
  readonly #options: FollowingOptions;
  readonly #settings: FollowSettings;
  readonly #files: FollowerDirectory;
  readonly #place: FormerPlace;
  #source: Source;
  #feed: Feed | undefined;

  constructor(options: FollowingOptions) {
    const { config, follow, budgetBytes } = options;
    // The continuous backup then knows that a new history begins, as after a restore.
    const { name, content } = lineageOfRestore(undefined);
    this.#options = options;
    this.#place = new FormerPlace(config, options.network);
    this.#settings = { ...follow, bufferBytes: Math.min(budgetBytes, BUFFER_BYTES_MAX) };
    this.#files = new FollowerDirectory(config.dataDir, { [name]: content });
    this.#source = grpcSource(follow.source, options.listenClientUrls);
  }

  /** Makes sure that the data directory holds a follower's store. `handed` comes from the previous daemon, if that has staged a new one. */
  async prepare(handed: StoreReplaced['handed'] | undefined): Promise<void> {
    const { config, logger } = this.#options;
    const files = this.#files;
    if (files.owner === 'other') {
      throw new StartError(
        TITLE,
        `data directory ${config.dataDir} belongs to a member that is not a follower`,
        {
          hint: 'give the follower an empty --data-dir of its own. Nothing in this one was changed',
        },
      );
    }
    if (handed === undefined) {
      this.#place.refuseIfMarked();
      await files.recover();
      if (files.owner === 'follower') return;
      prepareDataDir(config.dataDir, config.walDir, logger);
    } else this.#source.close();
    this.#source = handed?.source ?? this.#source;
    const staged = handed?.feed ?? (await this.#stage());
    if ('formerId' in staged) {
      logger.log(
        'warn',
        'a running cluster has this member, so it has lost its data and does not follow',
        {
          hint: `${LEFTOVER_HINT}. A new follower needs another --name and an empty --data-dir`,
        },
      );
      this.#source.close();
      await files.installLost(staged);
      return;
    }
    this.#feed = staged;
    await files.install();
  }

  /** Wraps the peer routes. `failed` resolves if the follower turns out to be in the place of a member. */
  guard(member: Member, routes: RequestListener): FoundingGuard {
    const { promise: failed, resolve: fail } = Promise.withResolvers<Error>();
    const isFollower = (): boolean => member.isFollowing();
    return { listener: this.#place.guard(routes, isFollower, fail), failed };
  }

  /** Whether this process has fetched the store from the source, with the present flags. */
  get isStoreNew(): boolean {
    return this.#feed !== undefined;
  }

  /** Makes the loaded member follow. Resolves with what the next daemon needs, if this one has to make way for a new store. */
  attach(member: Member): Promise<StoreReplaced['handed']> {
    const leftover = resultsOf('follow-flag').warning(
      'the member still has --follow, so it would follow the old source if it lost its data while no other member runs',
      LEFTOVER_HINT,
    );
    member.context().follower.hostChecks = (peerUrls) => [
      ...checkPeerCertificates(
        ownCertificateVerdicts(this.#options.daemon, peerUrls, systemClock.wallMs()),
      ),
      ...(member.isFollowing() ? [] : [leftover]),
    ];
    return new Promise((resolve) => {
      if (!member.isFollowing()) {
        this.#options.logger.log('warn', '--follow is ignored, because this member was promoted', {
          hint: LEFTOVER_HINT,
        });
        return;
      }
      const source = this.#source;
      let isHanded = false;
      Follower.attach(member, {
        source: {
          ...source,
          close: () => {
            if (!isHanded) source.close();
          },
        },
        files: this.#files,
        settings: this.#settings,
        feed: this.#feed,
        residentBytes: () => process.memoryUsage.rss(),
        replaceStore: (feed) => {
          isHanded = true;
          resolve({ feed, source });
        },
      });
    });
  }

  /** Waits for a source that is down, but fails for a mistake in the flags: without a store there is nothing to serve meanwhile. */
  async #stage(): Promise<Feed | Place> {
    const { config, logger, report } = this.#options;
    const settings = this.#settings;
    const phase = 'restoring';
    const onProgress = (doneBytes: number, totalBytes: number): void => {
      const reason = `it ${doneBytes < totalBytes ? 'receives' : 'converts'} a snapshot of the source`;
      report({ phase, reason, doneBytes, totalBytes });
    };
    const { signal } = new AbortController();
    const parts = { config, settings, logger, signal, onProgress, files: this.#files };
    let logged = '';
    await sleep(systemClock, LISTEN_MS);
    for (let snapshots = 0; ;) {
      const place = await this.#place.find(this.#options.callers());
      if (place !== undefined) return place;
      const members = new SourceMembers(this.#source, undefined);
      let pauseMs = CONNECT_RETRY_MS;
      try {
        await members.revisionAt((await members.survey())[0]);
        pauseMs = snapshotBackoffMs(settings, ++snapshots);
        return await stageNewStore({ ...parts, members, clock: systemClock, random: systemRandom });
      } catch (cause) {
        const error = errorOf(cause);
        if (!(error instanceof FollowError) || kindOf(error) !== 'unavailable') {
          this.#source.close();
          await this.#files.recover();
          const hint = error instanceof FollowError ? error.hint : undefined;
          throw new StartError(TITLE, error.message, {
            cause,
            ...(hint !== undefined && { hint }),
          });
        }
        const { hint } = error;
        report({ phase, reason: `it waits for its source: ${error.message}`, hint });
        if (error.message !== logged)
          logger.log('warn', 'waiting for the source', {
            error,
            ...(hint !== undefined && { hint }),
          });
        logged = error.message;
        await sleep(systemClock, pauseMs);
      }
    }
  }
}
