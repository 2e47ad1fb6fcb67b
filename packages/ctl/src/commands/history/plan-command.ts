/** The frame of a command that writes a plan: it reads the flags that such commands share, and deals with an output that closes. */
import { quote, type ByteString } from '@kv/cli';
import type { GoneLeasePolicy } from '../../changes/apply.js';
import type { Choices } from '../../changes/choose.js';
import { lineOf, type JsonRecord } from '../../changes/json-lines.js';
import { kubernetesPrefixOf } from '../../changes/kubernetes.js';
import type { Command, CommandContext } from '../../context.js';
import { badArgs, ExitCode, ExitError } from '../../exit.js';
import { OutputClosed, type Io } from '../../io.js';
import { reportingFailures, RESUME_HINT } from './output.js';

export const failure = (message: ByteString, cause?: unknown): ExitError =>
  new ExitError(ExitCode.error, message, { cause });

/** `ifCompacted` adds sentences to the hint for a compacted revision. */
export function planCommand(command: Command, ...ifCompacted: readonly string[]): Command {
  return reportingFailures(
    async (context) => {
      const { flags } = context;
      checkFlags(context);
      if (flags.bool('dry-run')) return command(context);
      if (flags.bool('yes')) return despiteLostOutput(context, command);
      return command(context).catch((error: unknown) => {
        if (!(error instanceof OutputClosed)) throw error;
        throw failure('the output was closed before the whole plan was shown. Nothing was written');
      });
    },
    RESUME_HINT,
    ...ifCompacted,
  );
}

function checkFlags(context: CommandContext): void {
  const { flags, args } = context;
  choicesOf(context);
  kubernetesPrefixIn(context);
  if (flags.strings('exclude').includes('')) throw badArgs('--exclude cannot be empty');
  if (!flags.isSet('resume')) {
    // Only `salvage`, which has --create-missing, can repeat an earlier run without its plan.
    if (flags.bool('rewrite-deleted') && flags.find('create-missing') === undefined)
      throw badArgs('--rewrite-deleted needs --resume');
    return;
  }
  if (args.length > 0) throw badArgs('--resume takes no other arguments');
  for (const name of ['exclude', 'live-leases']) {
    if (flags.isSet(name)) throw badArgs(`--resume cannot be combined with --${name}`);
  }
}

export function policyOf({ flags }: CommandContext): GoneLeasePolicy {
  const policy = flags.string('gone-leases');
  if (policy === 'fail' || policy === 'skip' || policy === 'detach') return policy;
  throw badArgs(`--gone-leases must be fail, skip or detach, not ${quote(policy)}`);
}

export function choicesOf(context: CommandContext): Choices {
  const { flags } = context;
  const live = flags.string('live-leases');
  if (live !== 'skip' && live !== 'write') {
    throw badArgs(`--live-leases must be skip or write, not ${quote(live)}`);
  }
  // `import` has no --overwrite.
  const overwrites = flags.isSet('overwrite') && flags.bool('overwrite');
  return {
    policy: policyOf(context),
    writesLiveLeases: live === 'write',
    skipsLaterChanges: flags.bool('skip-changed') && !overwrites,
  };
}

/** Returns the prefix of Kubernetes' keys with its final slash, or '' for none. */
export function kubernetesPrefixIn({ flags }: CommandContext): ByteString {
  const text = flags.string('kubernetes-prefix');
  // An unset shell variable must not turn the protection off.
  if (text === '') throw badArgs('--kubernetes-prefix must be a prefix, or none');
  return kubernetesPrefixOf(text);
}

/** Valid once the command has connected, because the environment is read then. Plans treat all other formats as the simple one. */
export const isJson = ({ flags }: CommandContext): boolean => flags.string('write-out') === 'json';

/** Prints a sentence for people. With `-w json` it goes to standard error, so that standard output holds only JSON. */
export function say(context: CommandContext, text: ByteString): void {
  if (isJson(context)) context.io.stderr(`${text}\n`);
  else context.io.stdout(`${text}\n`);
}

/** Prints a line if `-w json` was given. */
export function sayJson(context: CommandContext, record: JsonRecord): void {
  if (isJson(context)) context.io.stdout(lineOf(record));
}

/**
 * Runs a command to which the user has consented. It goes on if its output fails, as after `| head` or when the terminal closes, because
 * whether and how far a plan is written must not depend on its reader.
 */
export async function despiteLostOutput(
  context: CommandContext,
  command: Command,
): Promise<ExitCode> {
  const lost = new Set<'stdout' | 'stderr'>();
  const tolerant = (stream: 'stdout' | 'stderr') => ({
    value: (bytes: ByteString): void => {
      try {
        if (!lost.has(stream)) context.io[stream](bytes);
      } catch {
        lost.add(stream);
      }
    },
  });
  // Copying the object would call its getters, which load `node:tty`.
  const streams = { stdout: tolerant('stdout'), stderr: tolerant('stderr') };
  const io = Object.create(context.io, streams) as Io;
  const code = await command({ ...context, io });
  if (lost.has('stdout')) io.stderr('The output was closed early, but the command has finished.\n');
  return code;
}
