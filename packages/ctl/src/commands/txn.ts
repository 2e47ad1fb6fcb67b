/** `txn`: comparisons and two lists of requests from standard input, each list ended by an empty line. */
import {
  findCommand,
  FlagError,
  flagSetOf,
  last,
  UnknownCommandError,
  type ByteString,
  type CommandSpec,
} from '@kv/cli';
import { RequestOp, TxnRequest, kvService, type Compare } from '@kv/proto/kv';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import { splitWords, trimSpace } from '../go/scan.js';
import type { Io } from '../io.js';
import { delCommand, delFlags, getCommand, getFlags, putCommand } from './table-keys.js';
import { parseComparison } from './shared/compare-line.js';
import { delRequest } from './del.js';
import { orFail, explicitTimeoutMs } from './shared/calls.js';
import { getRequest } from './get.js';
import { putRequest } from './put.js';

/** The first line is etcdctl's. */
const ENDED_EARLY =
  'EOF\nHint: Standard input is empty or ended early, so nothing was run. txn reads three blocks from it, with an empty line after each of the first two: the comparisons, the requests for success, and those for failure.';

export async function txn(context: CommandContext): Promise<ExitCode> {
  const { args, flags, io } = context;
  if (args.length > 0) throw badArgs('txn command does not accept argument');
  const { client, config, printer } = await context.open();
  const prompt = (text: string): void => {
    if (flags.bool('interactive')) io.stdout(`${text}\n`);
  };
  prompt('compares:');
  const compare: Compare[] = [];
  for (const line of block(io)) compare.push(parseComparison(line));
  prompt('success requests (get, put, del):');
  const isDryRun = flags.bool('dry-run');
  const success = await requests(io, isDryRun);
  prompt('failure requests (get, put, del):');
  const failure = await requests(io, isDryRun, true);
  const request = TxnRequest.create({ compare, success, failure });
  const settings = { timeoutMs: explicitTimeoutMs(flags, config) };
  if (!isDryRun) {
    printer.txn(await orFail(client.call(kvService.txn, request, settings)));
    return ExitCode.success;
  }
  const { tellDryRun, wouldCommit } = await import('./shared/dry-run.js');
  printer.txn(await orFail(wouldCommit(client, request, settings)));
  tellDryRun(io);
  return ExitCode.success;
}

/**
 * Yields the lines up to an empty one. Each is parsed before the next is read, so that a mistake shows at once. The
 * last block may also end at the end of the input, because editors drop trailing empty lines. If any other block ends
 * there, the input was truncated.
 */
function* block(io: Io, isLast = false): Generator<ByteString, void, undefined> {
  for (;;) {
    const line = io.readLine();
    const text = trimSpace(line);
    if (text !== '') yield text;
    const isEnd = !line.endsWith('\n');
    if (isEnd && !isLast) throw new ExitError(ExitCode.invalidInput, ENDED_EARLY);
    if (isEnd || text === '') return;
  }
}

async function requests(io: Io, isDryRun: boolean, isLast = false): Promise<RequestOp[]> {
  const operations: RequestOp[] = [];
  for (const line of block(io, isLast)) operations.push(await parseRequest(line, io, isDryRun));
  return operations;
}

/** Only the whole transaction can be a dry run. */
const delLine: CommandSpec = { ...delCommand, flags: delFlags };
/** Without `--at`: a line is parsed without a connection, so it cannot look up a time. */
const getLine: typeof getCommand = { ...getCommand, flags: getFlags };

/** Request lines are parsed like a command line with three commands. */
const requestTree: CommandSpec = {
  use: '',
  short: '',
  commands: [putCommand, getLine, delLine],
};

async function parseRequest(line: ByteString, io: Io, isDryRun: boolean): Promise<RequestOp> {
  const words = splitWords(line);
  if (words.length < 2) throw invalidLine(`invalid txn compare request: ${line}`);
  const { command, flags } = await parseWords(words, line, io);
  // Standard input holds the transaction, so a value cannot be read from it.
  const withoutInput: Io = { ...io, readAll: () => new Uint8Array(0) };
  switch (command) {
    case putCommand: {
      const value = putRequest(flags, flags.args, withoutInput);
      return RequestOp.create({ request: { $case: 'requestPut', value } });
    }
    case getLine: {
      const value = getRequest(flags, flags.args);
      return RequestOp.create({ request: { $case: 'requestRange', value } });
    }
    case delLine: {
      const value = await delRequest(flags, flags.args, io, isDryRun);
      return RequestOp.create({ request: { $case: 'requestDeleteRange', value } });
    }
    default:
      throw invalidLine(`invalid txn request: ${line}`);
  }
}

async function parseWords(
  words: readonly ByteString[],
  line: ByteString,
  io: Io,
): Promise<{ readonly command: CommandSpec; readonly flags: ReturnType<typeof flagSetOf> }> {
  try {
    const { path, args } = findCommand(requestTree, words);
    const flags = flagSetOf(path);
    try {
      flags.parse(args);
    } catch (error) {
      const { usageText } = await import('@kv/cli/usage');
      io.stderr(`${usageText(path)}\n`);
      throw error;
    }
    return { command: last(path), flags };
  } catch (error) {
    if (error instanceof UnknownCommandError || error instanceof FlagError) {
      throw invalidLine(`invalid txn request: ${line}`);
    }
    throw error;
  }
}

function invalidLine(message: ByteString): ExitError {
  return new ExitError(ExitCode.invalidInput, message);
}
