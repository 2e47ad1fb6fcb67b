/** The store's thread. It starts the member as the daemon does, but as a standalone member, and changes nothing about the process. */
import { openLogger, type Logger } from '@kv/server';
import { budgetBytes, Daemon } from '@kv/server/daemon';
import { notifyOwner, serveRequests } from '@kv/threads/worker';
import { EmbeddedError } from '../shared/embedded-error.js';
import { PortSocket } from '../shared/port-socket.js';
import type { Opened, StoreReply, StoreRequest, StoreSettings } from '../shared/protocol.js';
import { storeConfig, type StoreConfig } from './config.js';
import { failureOf, lossOf } from './failure.js';
import { threadGauge, threadHeapBytes } from './memory.js';

/** Undefined until the store has opened. */
let daemon: Daemon | undefined;
/** Resolves once the application has been notified that the store's files were deleted or moved. */
let lossReported: Promise<void> | undefined;

function openLog({ daemon: { logging }, notes }: StoreConfig): Logger {
  try {
    const logger = openLogger(logging);
    for (const note of notes) logger.log(note.level, note.message, note.fields);
    return logger;
  } catch (error) {
    throw new EmbeddedError('config', error instanceof Error ? error.message : String(error));
  }
}

async function open(settings: StoreSettings): Promise<Opened> {
  const config = storeConfig(settings);
  const started = await Daemon.start({
    member: config.member,
    daemon: config.daemon,
    logger: openLog(config),
    transport: 'http2',
    // The warm-up would add up to a second to the start of every application.
    warmsUp: false,
    budgetBytes: budgetBytes(threadHeapBytes(), settings.memoryBytes),
    memory: threadGauge(settings.memoryBytes),
    isStandalone: true,
  });
  daemon = started;
  lossReported = started.releaseOnWithdrawal().then((loss) => {
    notifyOwner(lossOf(loss, config.daemon.backup !== undefined));
  });
  void started.failed.then(async (error) => {
    notifyOwner(failureOf(error));
    // The application needs to see the original failure, so an error from closing is dropped.
    await started.abort().catch(() => undefined);
  });
  return { type: 'opened', urls: started.clientUrls };
}

async function handle(request: StoreRequest): Promise<StoreReply> {
  switch (request.type) {
    case 'open':
      return open(request.settings).catch(failureOf);
    case 'connect':
      daemon?.accept(new PortSocket(request.port));
      return undefined;
    case 'check':
      if (daemon?.isWithdrawn === true) await lossReported;
      return undefined;
    case 'close':
      // Another store may be using the path by now, so a store that has lost its files must not save or remove anything there.
      if (daemon?.isWithdrawn === true) {
        await lossReported;
        return daemon.abort().then(() => undefined, failureOf);
      }
      return daemon?.stop().then(() => undefined, failureOf);
  }
}

serveRequests(handle);
