/** One run of kvctl: from the command line to the exit code. The only place that prints `Error: …`. */
import {
  FlagError,
  flagSetOf,
  fromText,
  HELP_FLAG_NAME,
  inheritedFlags,
  last,
  nameOf,
  UnknownCommandError,
  type ByteString,
  type CommandPath,
  type FlagSet,
} from '@kv/cli';
import type { Command, CommandContext } from './context.js';
import type { Configuration, ConfigureOptions, Environment, Session } from './connect/session.js';
import type { ServeConsole } from './console-server.js';
import { ExitCode, ExitError } from './exit.js';
import { OutputClosed, type Io } from './io.js';
import { findKvctlCommand } from './commands/find.js';
import { commandTree } from './commands/table.js';
import { explainWaiting } from './waiting.js';

/** The status that a shell reports for a program whose reader has gone (128 + SIGPIPE). etcdctl dies of that signal. */
const OUTPUT_CLOSED_CODE = 141;

/** The commands that wait for the store without a time limit. */
const UNLIMITED: readonly string[] = ['watch', 'lock', 'elect', 'keep-alive', 'make-mirror'];

/**
 * Runs one command line, and resolves with the exit code. `args` and `environment` are byte strings. Without `serveConsole`, the command
 * `console` fails. Never rejects.
 */
export async function run(
  args: readonly ByteString[],
  environment: Environment,
  io: Io,
  serveConsole?: ServeConsole,
): Promise<ExitCode> {
  try {
    return await dispatch({ args, environment, io, serveConsole });
  } catch (error) {
    if (error instanceof OutputClosed) return OUTPUT_CLOSED_CODE;
    if (error instanceof ExitError) return await report(io, error);
    io.stderr(await errorLine(fromText(error instanceof Error ? error.message : String(error))));
    return ExitCode.error;
  }
}

/** Programs look for the `Error:` line; people also read the one after it. */
async function report(io: Io, error: ExitError): Promise<ExitCode> {
  if (error.message === '') return error.code;
  io.stderr(await errorLine(error.message));
  if (error.cause === undefined) return error.code;
  const { remedyOf } = await import('./remedy.js');
  const remedy = remedyOf(error.cause);
  if (remedy !== undefined) io.stderr(`Hint: ${remedy}\n`);
  return error.code;
}

async function dispatch(invocation: Invocation): Promise<ExitCode> {
  const { args, io } = invocation;
  try {
    if (isProposalRequest(args[0])) {
      const { propose } = await import('./completion/propose.js');
      return propose(commandTree, args, io);
    }
    const found = findKvctlCommand(args);
    const flags = flagSetOf(found.path);
    return await execute(found.path, flags, found.args, invocation);
  } catch (error) {
    if (!(error instanceof UnknownCommandError)) throw error;
    io.stderr(`${await errorLine(error.message)}Run '${nameOf(commandTree)} --help' for usage.\n`);
    return ExitCode.error;
  }
}

/** What the completion scripts call; hidden from help. */
function isProposalRequest(word: ByteString | undefined): boolean {
  return word === '__complete' || word === '__completeNoDesc';
}

interface Invocation {
  readonly args: readonly ByteString[];
  readonly environment: Environment;
  readonly io: Io;
  readonly serveConsole: ServeConsole | undefined;
}

async function execute(
  path: CommandPath<Command>,
  flags: FlagSet,
  args: readonly ByteString[],
  invocation: Invocation,
): Promise<ExitCode> {
  const { io } = invocation;
  const spec = last(path);
  try {
    flags.parse(args);
    if (!flags.bool(HELP_FLAG_NAME)) spec.checkArgs?.(flags.args, path);
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    const { usageText } = await import('@kv/cli/usage');
    io.stderr(`${await errorLine(error.message)}${usageText(path)}\n${movedHint(path, args)}`);
    return ExitCode.error;
  }
  // For these two, etcdctl 3.7 prints its help and exits with 0, which an older script takes for success.
  const moved = nameOf(spec) === 'snapshot' && !flags.bool(HELP_FLAG_NAME) ? flags.args[0] : '';
  if (moved === 'status') {
    const { snapshotStatus } = await import('./commands/snapshot-status.js');
    return snapshotStatus({ ...invocation, flags });
  }
  if (moved === 'restore') {
    io.stderr(`Error: kvctl does not restore snapshots\n${movedHint(path, args)}`);
    return ExitCode.error;
  }
  if (flags.bool(HELP_FLAG_NAME) || spec.load === undefined) {
    const { helpText } = await import('./print/help-page.js');
    io.stdout(helpText(path));
    io.stderr(movedHint(path, args));
    return ExitCode.success;
  }
  const command = await spec.load();
  const resources = new Resources(path, flags, invocation);
  try {
    return await command(resources.context());
  } catch (error) {
    throw await resources.explained(error);
  } finally {
    await resources.close();
  }
}

/**
 * Returns a hint for the commands that have moved from etcdctl to etcdutl, because old instructions for restoring a
 * backup still name them.
 */
function movedHint(path: CommandPath, args: readonly ByteString[]): ByteString {
  const moved = ['restore', 'status'].find((word) => args.includes(word));
  if (nameOf(last(path)) !== 'snapshot' || moved === undefined) return '';
  return `Hint: that is \`kvutl snapshot ${moved}\`.\n`;
}

/** What a command opened, to be closed when it ends. */
class Resources {
  readonly #path: CommandPath;
  readonly #flags: FlagSet;
  readonly #invocation: Invocation;
  #close: (() => Promise<void>) | undefined;
  #lastClient: Session['client'] | undefined;

  constructor(path: CommandPath, flags: FlagSet, invocation: Invocation) {
    this.#path = path;
    this.#flags = flags;
    this.#invocation = invocation;
  }

  context(): CommandContext {
    const { args, environment, io, serveConsole } = this.#invocation;
    return {
      flags: this.#flags,
      args: this.#flags.args,
      commandLine: args,
      environment,
      io,
      serveConsole,
      configure: (options) => this.#configure(options),
      open: () => this.#open(),
    };
  }

  async #configure(options: ConfigureOptions = {}): Promise<Configuration> {
    const { configure } = await import('./connect/connect.js');
    const inherited = inheritedFlags(this.#path);
    const { configuration, close } = await configure(this.#flags, inherited, this.#path, {
      ...this.#invocation,
      ...options,
      opened: (client) => {
        this.#lastClient = client;
        explainWaiting(client, this.#invocation.io, UNLIMITED.includes(nameOf(last(this.#path))));
      },
    });
    this.#close = close;
    return configuration;
  }

  async #open(): Promise<Session> {
    const configuration = await this.#configure();
    const client = await configuration.connect(configuration.config.endpoints);
    return { ...configuration, client };
  }

  /** Adds what only the server can say about a failure, so it must run before the clients are closed. */
  async explained(error: unknown): Promise<unknown> {
    if (!(error instanceof ExitError) || this.#lastClient === undefined) return error;
    const { explainFollowerFlag, explainRootOnly } = await import('./follower/root-only.js');
    const hasFollower = nameOf(last(this.#path)) === 'undo' && this.#flags.isSet('follower');
    return (hasFollower ? explainFollowerFlag : explainRootOnly)(error, this.#lastClient);
  }

  async close(): Promise<void> {
    await this.#close?.();
  }
}

/** An error may quote an argument that is a secret. The import is late, to keep the start of kvctl short. */
async function errorLine(message: ByteString): Promise<ByteString> {
  const { redactUrls } = await import('@kv/wire');
  return `Error: ${redactUrls(message)}\n`;
}
