/** `promote`: asks a follower for the steps of its promotion, and tells the operator what each of them waits for. */
import { bumpAbove } from '@kv/base/revision-bump';
import type { ByteString } from '@kv/cli';
import { KvError } from '@kv/client/raw';
import type { FollowStatusResponse } from '@kv/proto/follow';
import {
  PromotionResponse_Phase as Phase,
  promotionService,
  type PromotionResponse,
} from '@kv/proto/promotion';
import { lineOf } from '../changes/json-lines.js';
import { errorText } from '../connect/error-text.js';
import type { Command, CommandContext } from '../context.js';
import type { PromotionCheck } from '../doctor/judge/facts.js';
import { promotionLines, refusesClients } from '../doctor/judge/promotion.js';
import { capitalized, counted, durationText, timeText } from '../doctor/judge/text.js';
import { badArgs, ExitCode, ExitError } from '../exit.js';
import { askStatus, revisionIn, shown } from '../follower/ask.js';
import { sourceUsages } from '../follower/source-usage.js';
import { notCopiedFrom, type Usage } from '../follower/trial-report.js';
import { isFailedPrecondition } from './history/revision.js';
import { openFollower } from './shared/follower.js';

const GRPC_ABORTED = 10;
const POLL_MS = 500;
/** A member keeps revisions in doubles. This leaves room for a thousand such bumps. */
const BUMP_MAX = 10n ** 12n;

const LOGIN_FAILURES: ReadonlySet<KvError['code']> = new Set([
  'authFailed',
  'userEmpty',
  'userNotFound',
  'invalidAuthToken',
  'permissionDenied',
]);
const USERS_REPLACED =
  "The follower copies the source's users, which may have changed. Repeat the command with the present credentials of a user with the role root at the source.";

const NEVER_AGAIN =
  'Never start the source again: it would accept writes that this cluster never sees.';

export const promote: Command = async (context) => {
  const { io } = context;
  const asked = bumpOf(context);
  const { client, config, status, isJson } = await openFollower(context, 'promote');
  const bumpRevision = asked ?? defaultBump(status);
  const say = (text: ByteString): void => {
    if (isJson) io.stderr(`${text}\n`);
    else io.stdout(`${text}\n`);
  };
  const wasPromoted = status.state === 'promoted';
  const risks = promotionLines(status.promotion?.checks ?? []).map(shown);
  let notes: readonly string[] = [];
  if (bumpRevision === 0n && !wasPromoted) {
    notes = [...risks, ...notCopiedFrom(status, await sourceUsages(status, config))];
  } else if (!wasPromoted) {
    // Asking a lost source for its metrics would only delay the command with timeouts.
    for (const note of [...risks, ...notCopiedFrom(status, new Map<bigint, Usage>())]) say(note);
    say(lossText(status, bumpRevision, Date.now()));
    confirm(context);
  }
  const statusNow = (): Promise<FollowStatusResponse | undefined> =>
    askStatus({ client, config }).catch(() => undefined);
  let said = '';
  for (;;) {
    const response = await client
      .call(
        promotionService.advance,
        { bumpRevision, continues: said !== '' },
        { timeoutMs: Infinity },
      )
      .catch(async (error: unknown) => {
        throw failureOf(error, isFailedStep(error) ? await statusNow() : undefined);
      });
    // A promotion that is refused loses nothing, so these wait for the first step.
    for (const note of notes) say(note);
    notes = [];
    if (response.phase === Phase.PROMOTED) {
      say(resultText(response, wasPromoted));
      const remaining = (await statusNow())?.promotion?.checks ?? [];
      if (!wasPromoted) say(nextStepText(remaining));
      if (remaining.length > 0) for (const line of promotionLines(remaining)) say(shown(line));
      if (isJson) io.stdout(resultJson(response, wasPromoted));
      return ExitCode.success;
    }
    const text =
      response.phase === Phase.SOURCE_UNREAD
        ? unreadText(await statusNow())
        : waitText(response, bumpRevision === 0n);
    if (text !== said) say(text);
    said = text;
    await client.pause(POLL_MS);
  }
};

/** The same rule as for a restore. A source that was itself restored may be billions ahead of its follower. */
export const defaultBump = (status: FollowStatusResponse): bigint =>
  BigInt(bumpAbove(Number(status.sourceRevision), Number(revisionIn(status))));

/** Returns 0 for a planned promotion, and undefined if the operator leaves the bump to the command. */
function bumpOf({ flags }: CommandContext): bigint | undefined {
  if (!flags.bool('source-lost')) {
    if (flags.isSet('bump-revision')) throw badArgs('--bump-revision needs --source-lost');
    return 0n;
  }
  if (!flags.isSet('bump-revision')) return undefined;
  const bump = flags.uint('bump-revision');
  if (bump > 0n && bump <= BUMP_MAX) return bump;
  throw badArgs(`--bump-revision must be between 1 and ${BUMP_MAX}`);
}

/** Says what a promotion without the source gives up. */
export function lossText(status: FollowStatusResponse, bump: bigint, nowMs: number): ByteString {
  const when = (ms: bigint): string =>
    ms > 0n
      ? `${timeText(Number(ms))}, ${durationText(Math.max(0, nowMs - Number(ms)))} ago`
      : 'an unknown time';
  const revision = revisionIn(status);
  const missing = Number(status.sourceRevision - revision);
  return [
    `The follower is at revision ${revision}. It was last known to be current at ${when(status.currentMs)}.`,
    'Any write that the source acknowledged after that time may be lost.',
    ...(missing > 0
      ? [`The source had reported ${counted(missing, 'revision')} more, which will be lost.`]
      : []),
    ...(status.state === 'stopped' ? [`It had stopped following: ${shown(status.problem)}`] : []),
    `Users, roles and passwords are those of ${when(status.usersMs)}. Later changes to them are lost, so revoked access may work again.`,
    `The revision will be raised by ${bump}, and the history will be compacted. To keep the history, first run \`kvctl snapshot save FILE\` at the follower.`,
  ].join('\n');
}

function confirm({ flags, io }: CommandContext): void {
  if (flags.bool('yes')) return;
  const refusal = (reason: string): ExitError =>
    new ExitError(ExitCode.error, `${reason}. The follower was not promoted`);
  if (io.isInteractive !== true) {
    throw refusal('there is no terminal to ask on: give --yes to go on');
  }
  io.stderr('Promote the follower? [y/N] ');
  if (!/^y(es)?$/i.test(io.readLine().trim())) throw refusal('cancelled');
}

/** A problem with a hint, such as a wrong password, lasts until the operator does what the hint says. */
export function unreadText(status: FollowStatusResponse | undefined): ByteString {
  const { problem = '', hint = '' } = status ?? {};
  const start = "The follower cannot read the source's revision yet. Keep the source running";
  return hint === ''
    ? `${start}, and start any member of it that is stopped.`
    : `${start}. The follower reports: ${shown(problem)}\nHint: ${shown(capitalized(hint))}.`;
}

function waitText({ phase, answering, revision }: PromotionResponse, isPlanned: boolean): string {
  if (phase === Phase.CLIENTS_WRITE) {
    return 'Clients still write to the source. Stop them, and keep the source running.';
  }
  if (phase === Phase.SNAPSHOT_DUE) {
    return 'Taking users, roles and leases from a last snapshot, and comparing the hashes. Keep the source running.';
  }
  if (phase !== Phase.SOURCE_ANSWERS) return 'Applying the last revisions of the source.';
  const equal = isPlanned ? `The hashes are equal at revision ${revision}. ` : '';
  return `${equal}Now stop every member of the source, and disable whatever would restart it. Waiting for: ${shown(answering.join(', '))}`;
}

const isFailedStep = (error: unknown): error is KvError =>
  error instanceof KvError && error.grpcCode === GRPC_ABORTED;

/** `after` is the follower's status after a step has failed. */
export function failureOf(error: unknown, after: FollowStatusResponse | undefined): ExitError {
  if (isFailedPrecondition(error)) return new ExitError(ExitCode.error, shown(error.details));
  // The command had logged in before its first step, so a snapshot has replaced the users since then.
  if (error instanceof KvError && LOGIN_FAILURES.has(error.code)) {
    return new ExitError(ExitCode.error, `${errorText(error)}\nHint: ${USERS_REPLACED}`);
  }
  // Repeating the command cannot help while the follower itself has the problem that has ended the step.
  const { problem = '', hint = '' } = after ?? {};
  if (isFailedStep(error) && problem !== '' && hint !== '' && error.details.endsWith(problem)) {
    const advice = `${capitalized(hint)}. Then repeat this command.`;
    return new ExitError(ExitCode.error, `${shown(error.details)}\nHint: ${shown(advice)}`);
  }
  return new ExitError(
    ExitCode.error,
    `${errorText(error)}\nHint: The promotion may be incomplete. Run the same command again, which continues it or reports that it is done.`,
  );
}

function resultText(response: PromotionResponse, wasPromoted: boolean): ByteString {
  const { revision, bumpRevision, timeMs, preparedMs } = response;
  const continues =
    bumpRevision === 0n
      ? `Clients continue at revision ${revision}.`
      : `The revision was raised from ${revision} to ${revision + bumpRevision}.`;
  if (wasPromoted) {
    return `This member was already promoted at ${timeText(Number(timeMs))}. Nothing was changed.\n${NEVER_AGAIN}`;
  }
  return [
    `The follower is promoted, and accepts writes. ${continues} Leases have restarted with their full TTL.`,
    ...(preparedMs > 0n
      ? [
          `Users, roles and leases are those of the preparation at ${timeText(Number(preparedMs))}. If any were added, changed or removed at the source since its snapshot, repeat that here.`,
        ]
      : []),
    NEVER_AGAIN,
  ].join('\n');
}

export function nextStepText(remaining: readonly PromotionCheck[]): ByteString {
  const next = 'point the clients at this member, and start more members with --join.';
  return remaining.some(refusesClients)
    ? `It may still refuse your clients, so read the warnings below first. Then ${next}`
    : capitalized(next);
}

function resultJson(response: PromotionResponse, wasPromoted: boolean): ByteString {
  return lineOf({
    result: wasPromoted ? 'already_promoted' : 'promoted',
    time: timeText(Number(response.timeMs)),
    sourceRevision: String(response.revision),
    bumpRevision: String(response.bumpRevision),
    preparedTime: response.preparedMs > 0n ? timeText(Number(response.preparedMs)) : null,
  });
}
