/** What a command of kvutl gets, and how it fails. */
import {
  clearProgress,
  fromText,
  usageText,
  type CommandPath,
  type FlagSet,
} from '@kv/ctl/grammar';
import type { ExitCode, Io } from '@kv/ctl';
import { ExitError } from '@kv/ctl/internal';
import { redactUrls } from '@kv/wire';

/** A run of a command, as the command sees it. Arguments, errors and log lines are text; the values of `flags` and what `io` takes are bytes. */
export interface Utility {
  readonly flags: FlagSet;
  readonly args: readonly string[];
  readonly io: Io;
  /** Whether the user named a cluster's folder, for which `args` has the backup. */
  readonly isClusterBackup?: boolean;
  /** The IDs of that folder's cluster, if the folder has its description. */
  readonly ownIds?: readonly string[] | undefined;
}

export type UtilityCommand = (utility: Utility) => Promise<ExitCode>;

/** The help page of a command. */
export const usageOf = (path: CommandPath<UtilityCommand>): string =>
  usageText(path, { showsGlobalFlags: true });

/** `Error: <message>`, exit 1. */
export const failure = (message: string, cause?: unknown): ExitError =>
  new ExitError(1, message, cause === undefined ? undefined : { cause });

/** The cause of a failure whose text alone would lead to a wrong step: a line after the `Error:` line that programs look for. */
export class Hint extends Error {
  override readonly name: string = 'Hint';
}

/** A line of the log, in the columns of etcdutl: time, level, place, message, fields. */
export function logTo(
  io: Io,
  level: 'info' | 'warn' | 'error',
  message: string,
  fields: Readonly<Record<string, unknown>> = {},
): void {
  const time = new Date().toISOString().replace(/\.\d+Z$/, 'Z');
  const redact = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? redactUrls(value) : value;
  const pairs = Object.entries(fields).map(
    ([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value, redact)}`,
  );
  const columns = [
    time,
    level,
    'kvutl',
    message,
    ...(pairs.length === 0 ? [] : [`{${pairs.join(', ')}}`]),
  ];
  clearProgress(io);
  io.stderr(fromText(`${columns.join('\t')}\n`));
}
