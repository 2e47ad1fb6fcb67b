/**
 * Runs a member as a process: parses the configuration, starts the daemon, and turns a signal or a failure into an exit
 * code.
 */
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { STOP_SIGNALS } from '@kv/base/signals';
import { collectYoungGarbage, flagListing, goArchOf, usage } from '@kv/server/internal';
import type { Logger, ParsedConfig } from '@kv/server';
import {
  Daemon,
  isRepairable,
  logRefusedThreads,
  processMemoryLimit,
  provokeCollection,
  StoreReplaced,
  type DaemonOptions,
} from '@kv/server/daemon';
import { spareMemorySwitch } from './allocator.js';
import { BANNER_VARIABLE, bannerText } from './banner.js';
import { processBudgetBytes } from './budget.js';
import { exitAfterFullCheck, exitAfterSettingsCheck } from './check-config.js';
import { optimizeEarly, prepareCompiler } from './compiler.js';
import { exitBySignal } from './exit-by-signal.js';
import { ExitCode, crash, fail, openLoggerOrExit, reportProblems } from './exits.js';
import { HAS_LITTLE_MEMORY, postponeReducer, restoreReducerDelaysLater } from './heap.js';
import { adviseHugePages } from './huge-pages.js';
import { warnOfLowMemory } from './memory-limit.js';
import { memoryGauge } from './memory.js';
import { notifyServiceManager } from './notify.js';
import { loadConfig } from './relative-paths.js';
import { paceCompilers } from './starvation.js';
import { warnOfIgnoredSwitches } from './switches.js';
import { builtCommit, printVersion } from './version.js';

const { env } = process;
const SUPPORTED_ARCHITECTURES: readonly string[] = ['amd64', 'arm64', 'ppc64le', 's390x'];

/** What depends on how the code was loaded. */
export type Installation = Pick<DaemonOptions, 'hasInstallationChanged' | 'readConsole'>;

function exitWith(code: number, text: string): never {
  process.stderr.write(text);
  process.exit(code);
}

/** Handles the signals that stop a member. The reaction changes as daemons start and fail. */
class Signals {
  readonly #logger: Logger;
  #daemon: Daemon | undefined;
  #isListening = false;
  #isStopping = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Without a daemon, a signal is logged and the process exits at once. `--join` and a repair resume from any point, so there is nothing to finish. */
  stop(daemon: Daemon | undefined): void {
    this.#daemon = daemon;
    if (this.#isListening) return;
    this.#isListening = true;
    for (const signal of STOP_SIGNALS) {
      process.on(signal, () => {
        this.#received(signal);
      });
    }
  }

  #received(signal: NodeJS.Signals): void {
    // A second signal is ignored, because the stop finishes in bounded time unless the disk has stalled.
    if (this.#isStopping) return;
    this.#isStopping = true;
    const word = signal === 'SIGTERM' ? 'terminated' : 'interrupt';
    this.#logger.log('info', 'received signal; shutting down', { signal: word });
    Promise.resolve(this.#daemon?.stop()).then(
      () => {
        exitBySignal(signal);
      },
      (error: unknown) => fail(this.#logger, error, 'closing failed'),
    );
  }
}

async function run(
  { member, daemon: config, notes }: Extract<ParsedConfig, { type: 'run' }>,
  installation: Installation,
): Promise<never> {
  const logger = openLoggerOrExit(config.logging, notes);
  process.on('uncaughtException', (error) => crash(logger, error));
  const arch = goArchOf(process.arch);
  if (!SUPPORTED_ARCHITECTURES.includes(arch) && env['ETCD_UNSUPPORTED_ARCH'] !== arch) {
    const why =
      'Refusing to run etcd on unsupported architecture since ETCD_UNSUPPORTED_ARCH is not set';
    logger.log('error', why, { arch });
    process.exit(ExitCode.failure);
  }
  if (config.dataDirDefaulted) {
    const fields = { 'data-dir': member.dataDir };
    logger.log('warn', "'data-dir' was empty; using default", fields);
  }
  warnOfLowMemory(processMemoryLimit(), logger);
  logRefusedThreads(logger);
  warnOfIgnoredSwitches(env, logger);
  prepareCompiler();
  const keepSpareMemory = HAS_LITTLE_MEMORY ? undefined : await spareMemorySwitch(env);
  let isStarved = false;
  paceCompilers((load) => {
    isStarved = load === 'starved';
    postponeReducer(isStarved);
    keepSpareMemory?.(load === 'busy');
  });
  const transport = env['KV_TRANSPORT'] === 'grpc-js' ? 'grpc-js' : 'http2';
  const signals = new Signals(logger);
  let hasNotifiedEarly = false;
  const options: DaemonOptions = {
    member,
    daemon: {
      ...config,
      ...(config.backup && {
        backup: { ...config.backup, isIsolated: true, mount: env['KV_BACKUP_MOUNT'] || undefined },
      }),
    },
    logger,
    transport,
    commit: builtCommit(),
    warmsUp: env['KV_WARM_UP'] !== 'off',
    dataLabel: env['KV_DATA_LABEL'],
    supersedes: env['KV_SUPERSEDES'],
    movedPeers: env['KV_MOVED_PEERS'],
    budgetBytes: processBudgetBytes(),
    memory: memoryGauge(() => !isStarved),
    collectYoungGarbage,
    collectGarbage: provokeCollection,
    ...installation,
    findConsole: () =>
      join(dirname(createRequire(import.meta.url).resolve('@kv/console/package.json')), 'dist'),
    // Only the owner may read the member's files. Some libraries create files without asking for a mode, so the umask
    // enforces it.
    beforeWriting: () => {
      process.umask(0o077);
    },
    // Members of etcd are ready at this point. So whoever starts them may wait for that before starting the last one, and a unit without
    // `Restart=` would be stopped for good when its start times out.
    whenMajorityWaits: () => {
      if (!hasNotifiedEarly) void notifyServiceManager(env['NOTIFY_SOCKET'], logger);
      hasNotifiedEarly = true;
    },
    beforeReady: (started) => {
      signals.stop(started);
    },
  };
  // With --autopilot, a member that fails because of damage is repaired and started again in this process. So is a follower that
  // has built a new store.
  for (let previous: Ended | undefined; ;) {
    if ((config.join ?? config.follow) !== undefined || member.autopilot === true) {
      signals.stop(undefined);
    }
    const ended = await serve({
      ...options,
      failure: previous?.error,
      previousClosed: previous && closedOrExit(previous, logger),
    });
    const startsAgain = ended.error instanceof StoreReplaced || isRepairable(member, ended.error);
    if (ended.error === previous?.error || !startsAgain) {
      await ended.isClosed;
      fail(logger, ended.error, ended.title);
    }
    previous = ended;
  }
}

/** How a daemon has ended. Its sockets are closed, but its member may still be closing. */
interface Ended {
  readonly error: Error;
  /** The message of the log line that reports the error. */
  readonly title?: string;
  /** Resolves with whether the member has closed cleanly. It is absent after a failed start, which leaves nothing open. */
  readonly isClosed?: Promise<boolean>;
}

/** An engine that could not close may still write to the store's folder, so the repair is then left to the next process. */
async function closedOrExit({ error, title, isClosed }: Ended, logger: Logger): Promise<void> {
  if ((await isClosed) === false) fail(logger, error, title);
}

/** Runs one daemon until it fails. */
async function serve(options: DaemonOptions): Promise<Ended> {
  const { member, daemon: config, logger } = options;
  let daemon: Daemon;
  try {
    daemon = await Daemon.start(options);
  } catch (error) {
    const isRepair = options.failure !== undefined && !(options.failure instanceof StoreReplaced);
    const title = isRepair ? 'failed to repair the member' : undefined;
    return {
      error: error instanceof Error ? error : new Error(String(error)),
      ...(title && { title }),
    };
  }
  optimizeEarly();
  // Huge pages make more of Node's file resident.
  if (!HAS_LITTLE_MEMORY) void adviseHugePages();
  restoreReducerDelaysLater();
  await notifyServiceManager(env['NOTIFY_SOCKET'], logger);
  if (env[BANNER_VARIABLE] !== undefined) process.stdout.write(bannerText(member, config));
  const error = await daemon.failed;
  // Stop serving at once. An error from closing is dropped, because the operator needs to see the original failure.
  const isClosed = daemon.abort().then(
    () => true,
    () => false,
  );
  await daemon.disconnect().catch(() => undefined);
  return { error, title: 'member failed', isClosed };
}

export async function serveMember(installation: Installation): Promise<void> {
  const parsed = loadConfig(process.argv.slice(2), env);
  if (parsed.type === 'run' || parsed.type === 'problems') {
    const mode = env['KV_CHECK_SETTINGS'];
    if (mode === 'only' || mode === 'print') exitAfterSettingsCheck(parsed, mode === 'print');
    if (parsed.isCheckOnly === true) await exitAfterFullCheck(parsed);
  }
  switch (parsed.type) {
    case 'version':
      printVersion();
      break;
    case 'help':
      process.stderr.write(usage);
      process.stdout.write(flagListing());
      break;
    case 'usage':
      exitWith(ExitCode.usage, [parsed.text, parsed.hint, usage].filter(Boolean).join('\n'));
      break;
    case 'ambiguous':
      exitWith(ExitCode.failure, `Error: ${parsed.text}\n`);
      break;
    case 'problems':
      reportProblems(parsed);
      break;
    case 'run':
      await run(parsed, installation);
  }
}
