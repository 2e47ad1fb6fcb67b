/** `put`: one key, its value from the arguments or from standard input. */
import { parseInt64, toBytes, type ByteString, type FlagSet } from '@kv/cli';
import { PutRequest, kvService } from '@kv/proto/kv';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import type { Io } from '../io.js';
import { ask, idArgument } from './shared/calls.js';

const WRONG_ARGUMENTS = 'put command needs 1 argument and input from stdin or 2 arguments';

export async function put(context: CommandContext): Promise<ExitCode> {
  const request = putRequest(context.flags, context.args, context.io);
  const session = await context.open();
  session.printer.put(await ask(session, kvService.put, request));
  return ExitCode.success;
}

/** Builds the request of `put`, also for a line of a transaction. Throws `ExitError`. */
export function putRequest(flags: FlagSet, args: readonly ByteString[], io: Io): PutRequest {
  const [key] = args;
  if (key === undefined) throw badArgs(WRONG_ARGUMENTS);
  const ignoreValue = flags.bool('ignore-value');
  if (ignoreValue && args.length > 1) {
    throw badArgs("put command needs only 1 argument when 'ignore-value' is set");
  }
  const value = ignoreValue ? new Uint8Array(0) : valueOf(args, io);
  return PutRequest.create({
    key: toBytes(key),
    value,
    lease: idArgument(flags.string('lease'), parseInt64, 'lease ID'),
    prevKv: flags.bool('prev-kv'),
    ignoreValue,
    ignoreLease: flags.bool('ignore-lease'),
  });
}

function valueOf(args: readonly ByteString[], io: Io): Uint8Array {
  const [, value] = args;
  if (value !== undefined) return toBytes(value);
  const input = io.readAll();
  if (input.length === 0) throw badArgs(WRONG_ARGUMENTS);
  return input;
}
