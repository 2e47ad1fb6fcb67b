/** Helpers that most commands use to check their arguments, report failures, and limit and measure time. */
import { formatDuration, NumError, type ByteString, type FlagSet, type parseInt64 } from '@kv/cli';
import type { UnaryMethod } from '@kv/proto';
import { TIMER_MS_MAX } from '../../connect/config.js';
import type { ClientConfig } from '../../connect/config.js';
import { errorText } from '../../connect/error-text.js';
import type { Session } from '../../connect/session.js';
import { ExitCode, ExitError, badArgs } from '../../exit.js';

/** Throws `ExitError` with etcdctl's message if there are any arguments. */
export function noArguments(args: readonly ByteString[], complaint: ByteString): void {
  if (args.length !== 0) throw badArgs(complaint);
}

export function oneArgument(args: readonly ByteString[], complaint: ByteString): ByteString {
  const [only] = args;
  if (only === undefined || args.length !== 1) throw badArgs(complaint);
  return only;
}

export function twoArguments(
  args: readonly ByteString[],
  complaint: ByteString,
): readonly [ByteString, ByteString] {
  const [first, second] = args;
  if (first === undefined || second === undefined || args.length !== 2) throw badArgs(complaint);
  return [first, second];
}

/** Awaits a call, and turns a failure into an `ExitError`. `wrap` builds the message from the error's text. */
export async function orFail<T>(
  call: Promise<T>,
  code: ExitCode = ExitCode.error,
  wrap: (text: ByteString) => ByteString = (text) => text,
): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof ExitError) throw error;
    throw new ExitError(code, wrap(errorText(error)), { cause: error });
  }
}

/** Makes one call within `--command-timeout`. A failure becomes an `ExitError`, as in {@link orFail}. */
export function ask<Request, Response>(
  { client, config }: Pick<Session, 'client' | 'config'>,
  method: UnaryMethod<Request, Response>,
  request: Request,
  wrap?: (text: ByteString) => ByteString,
): Promise<Response> {
  const call = client.call(method, request, { timeoutMs: config.commandTimeoutMs });
  return orFail(call, ExitCode.error, wrap);
}

/** `--command-timeout` when it was given, by flag or variable, and no limit otherwise. (etcdctl ignores it here.) */
export function explicitTimeoutMs(flags: FlagSet, config: ClientConfig): number {
  return flags.isSet('command-timeout') ? config.commandTimeoutMs : Infinity;
}

/** A time limit for a stream, which has none of its own. Clear it to let the process exit. */
export interface Limit {
  readonly signal: AbortSignal;
  clear(): void;
}

export function limit(timeoutMs: number): Limit {
  const controller = new AbortController();
  if (timeoutMs > TIMER_MS_MAX) return { signal: controller.signal, clear: () => undefined };
  const timer = setTimeout(() => {
    controller.abort(new ExitError(ExitCode.error, 'context deadline exceeded'));
  }, timeoutMs);
  return {
    signal: controller.signal,
    clear: () => {
      clearTimeout(timer);
    },
  };
}

/** How long something took, as Go prints a duration. */
export class Stopwatch {
  readonly #start = process.hrtime.bigint();

  elapsed(): ByteString {
    return formatDuration(process.hrtime.bigint() - this.#start);
  }
}

/** Returns the number that `parse` reads from an argument. If there is none, `complain` builds the message from Go's reason. */
export function numberArgument(
  parse: () => bigint,
  complain: (reason: ByteString) => ByteString,
): bigint {
  try {
    return parse();
  } catch (cause) {
    if (!(cause instanceof NumError)) throw cause;
    throw badArgs(complain(cause.message), { cause });
  }
}

/** Parses the hexadecimal ID of a lease or a member, which the error message calls `what`. */
export function idArgument(text: ByteString, parse: typeof parseInt64, what: string): bigint {
  return numberArgument(
    () => parse(text, 16),
    (reason) => `bad ${what} (${reason}), expecting ID in Hex`,
  );
}
