/** A member that serves clients on its listeners, and the order in which both stop. `start.ts` has the order in which they start. */
import type { Duplex } from 'node:stream';
import { invariant } from '@kv/wire';
import { finishBackup } from './backup.js';
import { removeHolder } from './data-dir.js';
import { saveLeaseTimes } from './lease-times.js';
import { allOf } from './listeners.js';
import { closeMember, type Running } from './stages/open.js';
import type { StartOptions } from './stages/options.js';
import { runStart } from './start.js';

/**
 * How long a stop waits for requests in progress. Watches never finish by themselves, so they are cancelled after this
 * time.
 */
const STOP_GRACE_MS = 500;

export interface DaemonOptions extends StartOptions {
  /**
   * Called just before the log line `ready to serve client requests`. Signal handlers are installed here, because a
   * process that reads that line may send a signal at once.
   */
  readonly beforeReady?: (daemon: Daemon) => void;
}

export class Daemon {
  /**
   * Resolves with the error when the member fails and cannot continue. From then on the member serves no incorrect
   * response.
   */
  readonly failed: Promise<Error>;
  readonly #running: Running;
  #stopped: Promise<void> | undefined;

  private constructor(running: Running) {
    this.#running = running;
    this.failed = running.failed;
  }

  /** Resolves once clients are served. If the start fails, closes everything that it opened and rejects. */
  static start(options: DaemonOptions): Promise<Daemon> {
    return runStart(options, (running) => {
      const daemon = new Daemon(running);
      options.beforeReady?.(daemon);
      return daemon;
    });
  }

  /** The URLs on which the member listens for clients, with the ports that the system has assigned. */
  get clientUrls(): readonly string[] {
    return this.#running.listeners.client.map(({ address, port, secure }) => {
      const scheme = port === 0 ? 'unix' : 'http';
      return `${scheme}${secure ? 's' : ''}://${address}`;
    });
  }

  /** Whether the member has withdrawn because its files were deleted or moved. */
  get isWithdrawn(): boolean {
    return this.#running.member.loss() !== undefined;
  }

  /**
   * Waits until the member has withdrawn, closes the listeners and the backup so that a successor can use their addresses, and resolves with
   * the loss. The store stays readable through `accept`. End it with `abort`, because `stop` writes to the path of the data directory.
   */
  async releaseOnWithdrawal(): Promise<Error> {
    const { loss } = await this.#running.withdrawn;
    const listeners = allOf(this.#running.listeners).map((listener) => listener.close(0));
    await Promise.allSettled([...listeners, this.#running.backup?.close()]);
    return loss;
  }

  /** Serves a client connection that did not come from a listener. The client must speak HTTP/2 without TLS. */
  accept(connection: Duplex): void {
    const [transport] = this.#running.transports;
    invariant(transport !== undefined, 'a started daemon has a transport');
    transport.accept(connection);
  }

  /**
   * Stops gracefully: gives requests in progress a bounded time to finish, hands over leadership, and closes the
   * member. A standalone member first completes its backup, and rejects after closing if it could not. Idempotent.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop();
    return this.#stopped;
  }

  /** Closes all connections at once, and then the member. Use this when the member has failed. */
  async abort(): Promise<void> {
    this.#stopped ??= this.#abort();
    await this.#stopped;
  }

  /** The first half of `abort`: closes all sockets, so that another daemon can open them while the member closes. Idempotent. */
  async disconnect(): Promise<void> {
    this.#running.clients.close();
    this.#running.certificates.close();
    const listeners = allOf(this.#running.listeners).map((listener) => listener.close(0));
    listeners.push(this.#running.copy.close(0));
    await Promise.all([
      ...listeners,
      ...this.#running.transports.map((transport) => transport.stop(0)),
    ]);
  }

  async #stop(): Promise<void> {
    const { member: config, logger } = this.#running.options;
    const fields = {
      name: config.name,
      'data-dir': config.dataDir,
      'advertise-peer-urls': config.initialAdvertisePeerUrls,
      'advertise-client-urls': config.advertiseClientUrls,
    };
    logger.log('info', 'closing etcd server', fields);
    this.#running.closing.abort();
    const { client, clientHttp, metrics, peer } = this.#running.listeners;
    const member = this.#running.member;
    const { isStandalone = false } = this.#running.options;
    const drained = Promise.all([
      this.#running.copy.close(STOP_GRACE_MS),
      ...[...client, ...clientHttp, ...metrics].map((listener) => listener.close(STOP_GRACE_MS)),
      ...this.#running.transports.map((transport) => transport.stop(STOP_GRACE_MS)),
    ]);
    const backupError = isStandalone
      ? await drained.then(() => finishBackup(this.#running.backup, member))
      : undefined;
    await Promise.all([
      drained,
      // Only the leader writes the backup, so flush the backup before handing over leadership.
      Promise.resolve(this.#running.backup?.flush(STOP_GRACE_MS)).then(() =>
        member.handOver(STOP_GRACE_MS),
      ),
    ]);
    // If no other member leads now, this one must also back up the requests that have finished meanwhile.
    await this.#running.backup?.close(STOP_GRACE_MS);
    if (isStandalone) saveLeaseTimes(member, config.dataDir, logger);
    await Promise.all([member.close(), this.#running.tracing?.close(STOP_GRACE_MS)]);
    // The peer listeners close last, because the leadership transfer needs them.
    const addresses = peer.map(({ address }) => address);
    for (const address of addresses)
      logger.log('info', 'stopping serving peer traffic', { address });
    await Promise.all(peer.map((listener) => listener.close(0)));
    for (const address of addresses)
      logger.log('info', 'stopped serving peer traffic', { address });
    this.#running.clients.close();
    this.#running.certificates.close();
    removeHolder(config.dataDir);
    logger.log('info', 'closed etcd server', fields);
    if (backupError !== undefined) throw backupError;
  }

  async #abort(): Promise<void> {
    await this.disconnect();
    await closeMember(this.#running);
  }
}
