/** What a command gets: its flags and arguments, the streams, and a way to the store. */
import type { ByteString, CommandSpec, FlagSet } from '@kv/cli';
import type { ExitCode } from './exit.js';
import type { Configuration, ConfigureOptions, Environment, Session } from './connect/session.js';
import type { ServeConsole } from './console-server.js';
import type { Io } from './io.js';

export interface CommandContext {
  readonly flags: FlagSet;
  readonly args: readonly ByteString[];
  /** The command line as it was typed, without the program. */
  readonly commandLine: readonly ByteString[];
  readonly environment: Environment;
  readonly io: Io;
  readonly serveConsole?: ServeConsole | undefined;
  /**
   * Checks the global options and the output format, and opens the client. Called once a command has checked its own arguments, since the
   * first mistake is the one that is reported. The run closes the client.
   */
  open(): Promise<Session>;
  /** Like `open`, without a client, for commands that open one for each endpoint. */
  configure(options?: ConfigureOptions): Promise<Configuration>;
}

/** What the files in `commands/` export, one function for each command. Throws `ExitError`. */
export type Command = (context: CommandContext) => Promise<ExitCode>;

/** An entry of the table of commands. */
export type CommandEntry = CommandSpec<Command>;
