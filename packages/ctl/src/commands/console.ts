/** `console`: serves the web console on this machine, with the endpoints and the credentials of the command line. */
import { fromText, type ByteString } from '@kv/cli';
import { KvError, type RawClient } from '@kv/client/raw';
import { authService } from '@kv/proto/auth';
import { isSecure, type ClientConfig } from '../connect/config.js';
import { Clients } from '../connect/connect.js';
import { httpUrlOf } from '../connect/http-urls.js';
import { readTls } from '../connect/tls-files.js';
import type { CommandContext } from '../context.js';
import { explained, getPage } from '../doctor/gather/pages.js';
import { httpTargetOf, targetOf } from '../doctor/gather/target.js';
import { badArgs, ExitCode, ExitError } from '../exit.js';
import { logLine, OutputClosed, type Io } from '../io.js';
import { endpointsOf } from './endpoint.js';
import { noArguments, orFail } from './shared/calls.js';
import { userOf } from './shared/own-user.js';
import { aborted, interruption } from './shared/processes.js';

const PORT_MAX = 65_535n;

export async function webConsole(context: CommandContext): Promise<ExitCode> {
  const { flags, io, serveConsole } = context;
  noArguments(context.args, 'console command accepts no arguments');
  const port = flags.int('port');
  if (port < 0n || port > PORT_MAX) throw badArgs(`--port must be from 0 to ${PORT_MAX}`);
  if (serveConsole === undefined) {
    throw new ExitError(ExitCode.badFeature, 'this program does not include the web console');
  }
  const configuration = await context.configure({ logsFailedAttempts: false });
  const { config, connect } = configuration;
  const endpoints = flags.bool('cluster')
    ? await endpointsOf(context, configuration)
    : config.endpoints;
  const client = await connect(endpoints);
  const isTls = isSecure(endpoints[0] ?? '', config.tls);
  const material = isTls ? await readTls(config.tls) : {};
  await using alone = new LoneClients(config, io, isTls);
  const served = await orFail(
    serveConsole({
      client,
      connectAlone: (endpoint) => alone.connect(endpoint),
      port: Number(port),
      user: userOf(config, material),
      isTls,
      suspectAfterMs: config.dialTimeoutMs,
      timeoutMs: config.commandTimeoutMs,
      getPage: async (endpoint, path, signal) => {
        const url = httpUrlOf(endpoint, config.httpUrls);
        const target =
          url === endpoint ? targetOf(url, isTls, material) : httpTargetOf(url, isTls, material);
        const page = explained(await getPage(target, path, signal));
        if (page.failure !== undefined) throw new Error(page.failure.reason);
        return page.value;
      },
      onOpened: () => {
        note(io, 'A browser has opened the console. The address works in no other.\n');
      },
      warn: (message, fields) => {
        note(io, logLine('warn', message, fields));
      },
    }).catch(explainPort),
  );
  try {
    await orFail(checkLogin(client, config));
    const stop = interruption(io, ['SIGINT', 'SIGTERM', 'SIGHUP']);
    note(io, 'Open this address in a browser. It works once. Press Ctrl-C to stop the console.\n');
    io.stdout(`${served.address}\n`);
    await aborted(stop);
    return ExitCode.success;
  } finally {
    await served.close();
  }
}

/** Opens clients for single endpoints. The console tries again for as long as an outage lasts, so a client whose login fails is closed at once. */
class LoneClients implements AsyncDisposable {
  readonly #config: ClientConfig;
  readonly #io: Io;
  readonly #isTls: boolean;
  readonly #open = new Set<Clients>();
  #isClosed = false;

  constructor(config: ClientConfig, io: Io, isTls: boolean) {
    this.#config = config;
    this.#io = io;
    this.#isTls = isTls;
  }

  async connect(endpoint: string): Promise<RawClient> {
    // Among several endpoints, the scheme of the first applies to all. Alone, this one must not get the credentials without TLS.
    if (isSecure(fromText(endpoint), this.#config.tls) !== this.#isTls)
      throw new Error(`${endpoint} has another scheme than the first endpoint`);
    const clients = new Clients(
      this.#config,
      this.#io,
      () => {
        this.#checkOpen();
      },
      false,
    );
    this.#open.add(clients);
    try {
      return await clients.connect([fromText(endpoint)]);
    } catch (error) {
      this.#open.delete(clients);
      await clients.close();
      throw error;
    }
  }

  /** A review of the members may still be under way when the command ends. */
  #checkOpen(): void {
    if (this.#isClosed) throw new Error('the console has stopped');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#open].map((clients) => clients.close()));
  }
}

/** etcd 3.5 reports its status to anybody, so missing credentials would otherwise show only in the browser. */
async function checkLogin(client: RawClient, config: ClientConfig): Promise<void> {
  try {
    await client.call(authService.authStatus, {}, { timeoutMs: config.dialTimeoutMs });
  } catch (error) {
    // Any other failure, such as a lack of a quorum, is a reason to look at the console.
    if (error instanceof KvError && ['userEmpty', 'invalidAuthToken'].includes(error.code))
      throw error;
  }
}

function explainPort(error: unknown): never {
  const { syscall, message } = error as NodeJS.ErrnoException;
  if (syscall !== 'listen') throw error;
  throw new ExitError(ExitCode.error, `${fromText(message)}. Leave out --port to use a free port`);
}

/** The console keeps running when nobody reads its messages, as after `kvctl console 2>&1 | head -2`. */
function note(io: Io, text: ByteString): void {
  try {
    io.stderr(text);
  } catch (error) {
    if (!(error instanceof OutputClosed)) throw error;
  }
}
