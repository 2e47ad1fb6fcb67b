/** Classifies the errors of the member, its store and its WAL for the application. */
import { codesOf, hintFor, StartError } from '@kv/server/daemon';
import { encodeError } from '@kv/threads/worker';
import { EmbeddedError, type EmbeddedErrorCode } from '../shared/embedded-error.js';
import type { Failure } from '../shared/protocol.js';

/** The first row that matches the code of an error, or of one of its causes, applies. So a full disk is not reported as a mere I/O error. */
const CODES: readonly (readonly [pattern: RegExp, code: EmbeddedErrorCode])[] = [
  [/^(StartError|MvccError)\.in-use$/, 'inUse'],
  [/^(StartError\.clustered|MemberError\.removed)$/, 'clustered'],
  [/^StartError\.listen$/, 'listen'],
  [/^WalError\.sync-failed$/, 'io'],
  [/\.(disk-full|no-space|ENOSPC|EDQUOT)$/, 'diskFull'],
  [/\.(etcd-data|unsupported_data|not-a-store|newer-schema|unknown-record)$/, 'unsupportedData'],
  [
    /\.(corrupt|damaged_data|crc-mismatch|\w+-gap|metadata-conflict|snapshot-\w+|commit-beyond-log)$/,
    'damaged',
  ],
  [/\.(io|E[A-Z]+)$/, 'io'],
  [/^MemberError\.(config_mismatch|bootstrap_failed)$/, 'config'],
];

/** Rewrites advice for the daemon's operator: an application has options instead of a command line, and no cluster to recover from. */
function forApplication(message: string): string {
  return message
    .replace(/\. Free disk space, then restart(?=; free)/, '')
    .replace(/(a backup),? or rebuild this member from the others/g, '$1')
    .replace(/rebuild this member from the others/g, 'restore a backup')
    .replace(/let this member join again with a new data directory/g, 'restore a backup')
    .replace(/a new member, use/g, 'an empty store, use')
    .replace(/--data-dir=/g, 'the dataDir ')
    .replace(/--data-dir/g, 'dataDir')
    .replace(/--wal-dir=/g, 'the flag wal-dir set to ')
    .replace(
      /(the |its own )?--wal-dir/g,
      (_flag, article?: string) => `${article ?? 'the '}flag wal-dir`,
    );
}

/** Describes an error in a form that can be sent to the application's thread. */
export function failureOf(thrown: unknown): Failure {
  if (thrown instanceof EmbeddedError) {
    return { type: 'failure', code: thrown.code, message: thrown.message, cause: undefined };
  }
  // A member that does not close cleanly collects the errors of all its parts.
  const error: unknown = thrown instanceof AggregateError ? (thrown.errors[0] ?? thrown) : thrown;
  const codes = codesOf(error);
  const known = CODES.find(([pattern]) => codes.some((code) => pattern.test(code)))?.[1];
  const code = known ?? (error instanceof StartError ? 'config' : 'internal');
  const cause = encodeError(error);
  const hint = hintFor(error);
  const message = hint === undefined ? cause.message : `${cause.message}; ${hint}`;
  return { type: 'failure', code, message: forApplication(message), cause };
}

/** Describes a store whose files were deleted or moved. Its open files may be the last copy of the data. */
export function lossOf(error: Error, hasBackup: boolean): Failure {
  const backup = hasBackup ? ' The backup has stopped, and may lack the last writes.' : '';
  const message =
    `${error.message}.${backup} The open store may be the last copy of the data: ` +
    'to keep it, call client.maintenance.saveSnapshot(path) before client.close()';
  return { type: 'failure', code: 'io', message, cause: encodeError(error), isReadable: true };
}
