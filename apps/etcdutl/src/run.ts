/** One run of kvutl: from the command line to the exit code. The only place that prints `Error: …`. */
import { ExitCode, type Io } from '@kv/ctl';
import { ExitError, OutputClosed } from '@kv/ctl/internal';
import {
  findCommand,
  FlagError,
  flagSetOf,
  fromText,
  toText,
  last,
  propose,
  UnknownCommandError,
  type CommandPath,
  type FlagSet,
} from '@kv/ctl/grammar';
import { redactUrls } from '@kv/wire';
import { commandTree } from './commands.js';
import { Hint, usageOf, type UtilityCommand } from './utility.js';

type Path = CommandPath<UtilityCommand>;

/** What a shell reports for a program whose reader went away. */
const OUTPUT_CLOSED_CODE = 141;

/** `args` are bytes, as of `takeArguments`. Never rejects. */
export async function run(args: readonly string[], io: Io): Promise<ExitCode> {
  try {
    // The scripts of `kvutl completion` call these hidden commands.
    if (args[0] === '__complete' || args[0] === '__completeNoDesc') {
      return propose(commandTree, args, io);
    }
    const { path, args: rest } = findCommand(commandTree, args);
    return await execute(path, rest, io);
  } catch (error) {
    if (error instanceof OutputClosed) return OUTPUT_CLOSED_CODE;
    if (error instanceof UnknownCommandError) {
      const text = `Error: ${redactUrls(error.message)}\n`;
      io.stderr(`${text}Run 'etcdutl --help' for usage.\n${text}`);
      return ExitCode.error;
    }
    io.stderr(
      fromText(`Error: ${redactUrls(error instanceof Error ? error.message : String(error))}\n`),
    );
    if (error instanceof Error && error.cause instanceof Hint) {
      io.stderr(fromText(`Hint: ${redactUrls(error.cause.message)}\n`));
    }
    return error instanceof ExitError ? error.code : ExitCode.error;
  }
}

async function execute(path: Path, args: readonly string[], io: Io): Promise<ExitCode> {
  const command = last(path);
  const flags = flagSetOf(path);
  try {
    flags.parse(args);
    if (!flags.bool('help')) {
      command.checkArgs?.(flags.args, path);
      checkRequired(flags);
    }
  } catch (error) {
    if (!(error instanceof FlagError)) throw error;
    // etcdutl says it twice.
    const text = `Error: ${redactUrls(error.message)}\n`;
    io.stderr(`${text}${usageOf(path)}\n${text}`);
    return ExitCode.error;
  }
  if (flags.bool('help') || command.load === undefined) {
    io.stdout(usageOf(path));
    return ExitCode.success;
  }
  return (await command.load())({ flags, args: flags.args.map(toText), io });
}

function checkRequired(flags: FlagSet): void {
  const missing = flags.specs
    .filter(({ name, isRequired }) => isRequired === true && !flags.isSet(name))
    .map(({ name }) => JSON.stringify(name))
    .sort();
  if (missing.length > 0) throw new FlagError(`required flag(s) ${missing.join(', ')} not set`);
}
