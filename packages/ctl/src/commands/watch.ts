/**
 * `watch`: prints events as they happen, or runs a command for each. The interactive mode runs any number of watches.
 */
import { FlagError, fromBytes, fromText, quote, type ByteString } from '@kv/cli';
import { KvError, type RawClient } from '@kv/client/raw';
import { causeOfCancel, watchMessages, type MessageWatch } from '@kv/client/watch-messages';
import { WatchCreateRequest, type WatchResponse } from '@kv/proto/watch';
import { findWireErrorKey, wireErrors } from '@kv/proto/errors';
import type { Session } from '../connect/session.js';
import type { CommandContext } from '../context.js';
import { ExitCode, ExitError, badArgs } from '../exit.js';
import { rawErrorText, statusText } from '../connect/error-text.js';
import { splitWords } from '../go/scan.js';
import { eventName } from '../print/rows.js';
import { startProgram } from './shared/processes.js';
import { OPEN_END, prefixEnd, range } from './shared/range.js';
import {
  commandLineWatch,
  environmentKeys,
  interactiveWatch,
  wrongArgumentCount,
  type WatchArgs,
} from './watch-args.js';

export async function watch(context: CommandContext): Promise<ExitCode> {
  const fromEnvironment = environmentKeys(context.environment);
  if (context.flags.bool('interactive')) return interactive(context, fromEnvironment);
  const args = commandLineWatch(context.flags, context.commandLine, fromEnvironment);
  const session = await context.open();
  const request = createRequest(args);
  const watch = openWatch(session.client, request);
  const end = await follow(context, session, watch, args.command);
  const cause = end instanceof KvError ? end : await causeOfCancel(session.client, request, end);
  throw new ExitError(ExitCode.interrupted, 'watch is canceled by the server', { cause });
}

/** Throws `ExitError` if the keys are invalid. */
function createRequest({ flags, keys }: WatchArgs): WatchCreateRequest {
  const [key, end] = keys;
  if (key === undefined) throw badArgs(wrongArgumentCount);
  const prefix = flags.bool('prefix');
  if (prefix && keys.length === 2)
    throw badArgs('`range_end` and `--prefix` are mutually exclusive');
  // etcdctl uses a range end only if there are exactly two arguments.
  const wanted = prefix
    ? key === ''
      ? range(OPEN_END, OPEN_END)
      : range(key, prefixEnd(key))
    : range(key, keys.length === 2 ? (end ?? '') : '');
  return WatchCreateRequest.create({
    ...wanted,
    startRevision: flags.int('rev'),
    prevKv: flags.bool('prev-kv'),
    progressNotify: flags.bool('progress-notify'),
  });
}

function openWatch(client: RawClient, request: WatchCreateRequest): MessageWatch {
  return watchMessages(client, request, { requireLeader: true });
}

/** Prints events until the watch ends. Returns the last response, or the error with which the stream has ended. */
async function follow(
  context: CommandContext,
  session: Session,
  watch: MessageWatch,
  command: readonly ByteString[],
): Promise<WatchResponse | KvError> {
  let last = ENDED_ANSWER;
  try {
    for await (const answer of watch) {
      last = answer;
      if (answer.canceled) context.io.stderr(`watch was canceled (${cancelText(answer)})\n`);
      // etcd's client treats a refused watch as a stream that has ended, and does not show the response itself.
      const isRefused = answer.created && answer.canceled && answer.cancelReason !== '';
      await show(context, session, isRefused ? ENDED_ANSWER : answer, command);
    }
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    // The command has ended, and closed its client.
    if (error.code === 'closed') return error;
    const reason =
      findWireErrorKey(error.details) === 'noLeader'
        ? fromText(error.details)
        : rawErrorText(error);
    context.io.stderr(`watch was canceled (${reason})\n`);
    session.printer.watch(ENDED_ANSWER);
    return error;
  }
  return last;
}

/** What etcd's client reports when the stream itself ended. */
const ENDED_ANSWER: WatchResponse = {
  header: { clusterId: 0n, memberId: 0n, revision: 0n, raftTerm: 0n },
  watchId: 0n,
  created: false,
  canceled: true,
  compactRevision: 0n,
  cancelReason: '',
  fragment: false,
  events: [],
};

function cancelText({ created, compactRevision, cancelReason }: WatchResponse): ByteString {
  if (created && cancelReason !== '') return fromText(cancelReason);
  if (compactRevision !== 0n) return wireErrors.compacted.message;
  if (cancelReason === '') return wireErrors.futureRevision.message;
  return findWireErrorKey(cancelReason) === undefined
    ? fromText(statusText(9, cancelReason))
    : fromText(cancelReason);
}

async function show(
  { io }: CommandContext,
  { printer }: Session,
  answer: WatchResponse,
  command: readonly ByteString[],
): Promise<void> {
  if (isProgress(answer)) io.stdout(`progress notify: ${answer.header?.revision ?? 0n}\n`);
  printer.watch(answer);
  if (command.length === 0) return;
  for (const { type, kv } of answer.events) {
    const failure = await startProgram(command, {
      ETCD_WATCH_REVISION: String(answer.header?.revision ?? 0n),
      ETCD_WATCH_EVENT_TYPE: quote(eventName(type)),
      ETCD_WATCH_KEY: quote(kv === undefined ? '' : fromBytes(kv.key)),
      ETCD_WATCH_VALUE: quote(kv === undefined ? '' : fromBytes(kv.value)),
    }).outcome;
    if (failure === undefined) continue;
    io.stderr(`command [${command.map(quote).join(' ')}] error (${failure.text})\n`);
    throw new ExitError(ExitCode.error, '');
  }
}

function isProgress({
  header,
  events,
  canceled,
  created,
  compactRevision,
}: WatchResponse): boolean {
  const isEmpty = events.length === 0 && !canceled && !created && compactRevision === 0n;
  return isEmpty && (header?.revision ?? 0n) !== 0n;
}

/** Reads requests until the input ends, which is an error; a watch that fails to run its command ends the process too. */
async function interactive(
  context: CommandContext,
  fromEnvironment: readonly ByteString[],
): Promise<ExitCode> {
  const session = await context.open();
  const watches = new Set<MessageWatch>();
  const failure = new Promise<never>((_resolve, reject) => {
    const start = (args: WatchArgs, request: WatchCreateRequest): void => {
      const watch = openWatch(session.client, request);
      watches.add(watch);
      follow(context, session, watch, args.command).then(() => watches.delete(watch), reject);
    };
    readRequests(context, fromEnvironment, watches, start).catch(reject);
  });
  return failure;
}

async function readRequests(
  { io }: CommandContext,
  fromEnvironment: readonly ByteString[],
  watches: ReadonlySet<MessageWatch>,
  start: (args: WatchArgs, request: WatchCreateRequest) => void,
): Promise<never> {
  for await (const lineWithEnd of io.lines()) {
    const line = lineWithEnd.slice(0, -1);
    const [command, ...words] = splitWords(line);
    if (command === undefined) {
      io.stderr(`Invalid command: ${line} (watch and progress supported)\n`);
    } else if (command === 'progress') {
      for (const watch of watches) watch.requestProgress();
    } else if (command !== 'watch') {
      io.stderr(`Invalid command ${line} (only support watch)\n`);
    } else if (words.length === 0 && fromEnvironment.length === 0) {
      io.stderr(`Invalid command ${line} (command type or key is not provided)\n`);
    } else {
      const args = parseLine(words, fromEnvironment);
      const request = requestOrComplaint(args, (reason) => {
        io.stderr(`Invalid command ${line} (${reason})\n`);
      });
      if (request !== undefined) start(args, request);
    }
  }
  throw new ExitError(ExitCode.invalidInput, 'error reading watch request line: EOF');
}

/** A mistake in the flags ends the command, as it does in etcdctl. */
function parseLine(
  words: readonly ByteString[],
  fromEnvironment: readonly ByteString[],
): WatchArgs {
  try {
    return interactiveWatch(words, fromEnvironment);
  } catch (error) {
    throw error instanceof FlagError ? badArgs(error.message, { cause: error }) : error;
  }
}

/** A mistake in the keys is reported, but does not end the command. */
function requestOrComplaint(
  args: WatchArgs,
  complain: (reason: ByteString) => void,
): WatchCreateRequest | undefined {
  try {
    return createRequest(args);
  } catch (error) {
    if (!(error instanceof ExitError)) throw error;
    complain(error.message);
    return undefined;
  }
}
