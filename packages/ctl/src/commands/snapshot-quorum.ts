/**
 * The check before `snapshot save` that the member has every acknowledged write. The Snapshot RPC sends whatever the member has, so one
 * that is cut off would send a complete file with old data.
 */
import { parseBool } from '@kv/base/go';
import type { ByteString } from '@kv/cli';
import { KvError, type RawClient } from '@kv/client/raw';
import { clusterService } from '@kv/proto/cluster';
import { maintenanceService } from '@kv/proto/maintenance';
import { GrpcCode } from '@kv/wire';
import { errorText } from '../connect/error-text.js';
import type { CommandContext } from '../context.js';
import { badArgs, ExitCode, ExitError } from '../exit.js';
import type { Io } from '../io.js';
import { isSerializable } from './shared/range.js';

/** For a script whose command line is fixed. Unlike a variable for `--consistency`, it cannot make any other command read old data. */
const VARIABLE = 'KVCTL_SNAPSHOT_WITHOUT_QUORUM';

/** Whether the caller accepts whatever the member has. The flag overrides the variable. */
export function acceptsStaleSnapshot({ flags, environment }: CommandContext): boolean {
  const value = environment.get(VARIABLE) ?? '';
  if (flags.isSet('consistency') || value === '')
    return isSerializable(flags.string('consistency'));
  const isOn = parseBool(value);
  if (isOn === undefined) throw badArgs(`${VARIABLE} must be true or false`);
  return isOn;
}

/** Long enough for an election. A job may allow half an hour for the whole command, and should not need that long to fail. */
const QUORUM_MS = 10_000;

/** The codes with which a member refuses a caller who has not logged in, or lacks a permission. */
const LOGIN_CODES: readonly (number | undefined)[] = [
  GrpcCode.invalidArgument,
  GrpcCode.permissionDenied,
  GrpcCode.unauthenticated,
];

interface Source {
  readonly client: RawClient;
  readonly endpoint: ByteString;
  /** Aborts after `timeoutMs`. */
  readonly signal: AbortSignal;
  /** The limit of the whole command. It is Infinity without `--command-timeout`. */
  readonly timeoutMs: number;
  readonly dialTimeoutMs: number;
}

/** Resolves once the member has applied every write that was acknowledged before the call. Otherwise throws `ExitError`. */
export async function requireCurrent(io: Io, source: Source): Promise<void> {
  try {
    await confirm(io, source);
  } catch (error) {
    // A snapshot needs the role root, so its request is refused too, with etcd's message.
    if (!isLoginProblem(error)) throw error;
  }
}

/** A member that was restarted without a quorum responds to no request, so a scheduled backup without a time limit would never end. */
async function statusOf(source: Source): Promise<{ isLearner: boolean; leader: bigint }> {
  const { client, endpoint, signal, timeoutMs, dialTimeoutMs } = source;
  if (timeoutMs !== Infinity) return client.call(maintenanceService.status, {}, { signal });
  const waitMs = Math.max(QUORUM_MS, dialTimeoutMs);
  return client
    .call(maintenanceService.status, {}, { timeoutMs: waitMs })
    .catch((error: unknown) => {
      if (!(error instanceof KvError) || error.code !== 'deadline') throw error;
      throw new ExitError(
        ExitCode.interrupted,
        `${endpoint} has not responded (${errorText(error)}), so no snapshot was saved\n` +
          'Hint: The member is down or unreachable, or has had no quorum since its start. Use another member, or set --command-timeout to wait longer.',
      );
    });
}

async function confirm(io: Io, source: Source): Promise<void> {
  const { client, endpoint, timeoutMs } = source;
  const { isLearner, leader } = await statusOf(source);
  if (isLearner) {
    if (leader === 0n) throw refusal(endpoint, 'it is a learner without a leader');
    io.stderr(
      `Warning: ${endpoint} is a learner, which cannot confirm that it has the newest writes.\n`,
    );
    return;
  }
  // This is a linearizable read that needs no key, and that an alarm does not prevent.
  await client
    .call(
      clusterService.memberList,
      { linearizable: true },
      { timeoutMs: Math.min(QUORUM_MS, timeoutMs) },
    )
    .catch((error: unknown) => {
      throw isLoginProblem(error) ? error : refusal(endpoint, errorText(error));
    });
}

const isLoginProblem = (error: unknown): boolean =>
  error instanceof KvError && LOGIN_CODES.includes(error.grpcCode);

function refusal(endpoint: ByteString, reason: ByteString): ExitError {
  return new ExitError(
    ExitCode.interrupted,
    `no quorum confirms that ${endpoint} has the newest writes (${reason}), so no snapshot was saved\n` +
      `Hint: Use a member that has a quorum. To rescue the data of this one as they are, add --consistency=s or set ${VARIABLE}=true, and give the file a new name.`,
  );
}
