/** `member`: lists, adds, updates, promotes and removes members. */
import { fromText, parseUint64, type ByteString } from '@kv/cli';
import {
  MemberAddRequest,
  MemberListRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
  clusterService,
  type Member,
  type MemberAddResponse,
} from '@kv/proto/cluster';
import type { ResponseHeader } from '@kv/proto/kv';
import type { CommandContext } from '../context.js';
import { ExitCode, badArgs } from '../exit.js';
import * as shapes from '../print/json-shapes.js';
import { always, unlessEmpty } from '../print/json-value.js';
import type { AnswerOf, Report } from '../print/reports.js';
import { quotedForShell } from '../print/words.js';
import { requirePeerUrls, splitPeerUrls } from './peer-urls.js';
import { ask, idArgument, oneArgument } from './shared/calls.js';
import { isSerializable } from './shared/range.js';

/** `member list`: the members of the cluster. */
export async function list(context: CommandContext): Promise<ExitCode> {
  // etcdctl's message names the flag of `get`, whose value here is always its default.
  const serializable = isSerializable(context.flags.string('consistency'), 'l');
  const session = await context.open();
  const request = MemberListRequest.create({ linearizable: !serializable });
  session.printer.memberList(await ask(session, clusterService.memberList, request));
  return ExitCode.success;
}

/** `member add`: adds a member to the cluster, and prints the settings with which to start it. */
export async function add(context: CommandContext): Promise<ExitCode> {
  const { args, flags } = context;
  const name = nameOf(args);
  const peerUrls = requirePeerUrls(flags.string('peer-urls'));
  const session = await context.open();
  const request = MemberAddRequest.create({
    peerURLs: splitPeerUrls(peerUrls),
    isLearner: flags.bool('learner'),
  });
  const answer = await ask(session, clusterService.memberAdd, request);
  session.printer.report(
    membershipReport(clusterService.memberAdd, answer, instructions(answer, name, peerUrls)),
  );
  return ExitCode.success;
}

function nameOf(args: readonly ByteString[]): ByteString {
  const [name] = args;
  if (name === undefined) throw badArgs('member name not provided');
  if (args.length === 1) return name;
  const hints = args
    .filter((arg) => arg.toLowerCase().startsWith('http'))
    .map((arg) => `, did you mean --peer-urls=${arg}`);
  throw badArgs(`too many arguments${hints.join('')}`);
}

/** The environment with which the new member has to be started. */
function instructions(
  { header, member, members }: MemberAddResponse,
  name: ByteString,
  peerUrls: ByteString,
): ByteString {
  const pairs = members.flatMap(({ ID, name: known, peerURLs }) =>
    peerURLs.map((url) => `${ID === member?.ID ? name : fromText(known)}=${fromText(url)}`),
  );
  const what = member?.isLearner === true ? 'added as learner to' : 'added to';
  return (
    `${memberSentence(member?.ID ?? 0n, what, header)}\n` +
    `ETCD_NAME=${quotedForShell(name)}\n` +
    `ETCD_INITIAL_CLUSTER=${quotedForShell(pairs.join(','))}\n` +
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${quotedForShell(peerUrls)}\n` +
    'ETCD_INITIAL_CLUSTER_STATE="existing"\n'
  );
}

/** `member remove`: removes a member from the cluster. */
export async function remove(context: CommandContext): Promise<ExitCode> {
  const ID = memberIdArgument(context.args);
  const session = await context.open();
  const method = clusterService.memberRemove;
  const answer = await ask(session, method, MemberRemoveRequest.create({ ID }));
  const sentence = memberSentence(ID, 'removed from', answer.header);
  session.printer.report(membershipReport(method, answer, sentence));
  return ExitCode.success;
}

/** `member update`: replaces the peer URLs of a member. */
export async function update(context: CommandContext): Promise<ExitCode> {
  const ID = memberIdArgument(context.args);
  const peerUrls = requirePeerUrls(context.flags.string('peer-urls'));
  const session = await context.open();
  const method = clusterService.memberUpdate;
  const request = MemberUpdateRequest.create({ ID, peerURLs: splitPeerUrls(peerUrls) });
  const answer = await ask(session, method, request);
  const sentence = memberSentence(ID, 'updated in', answer.header);
  session.printer.report(membershipReport(method, answer, sentence));
  return ExitCode.success;
}

/** `member promote`: makes a learner a voting member. */
export async function promote(context: CommandContext): Promise<ExitCode> {
  const ID = memberIdArgument(context.args);
  const session = await context.open();
  const method = clusterService.memberPromote;
  const answer = await ask(session, method, MemberPromoteRequest.create({ ID }));
  const sentence = memberSentence(ID, 'promoted in', answer.header);
  session.printer.report(membershipReport(method, answer, sentence));
  return ExitCode.success;
}

/** Parses the only argument as a member ID. Throws `ExitError`. */
function memberIdArgument(args: readonly ByteString[]): bigint {
  return idArgument(oneArgument(args, 'member ID is not provided'), parseUint64, 'member ID arg');
}

/** The fields that all responses to a change of membership share. */
interface MembershipAnswer {
  readonly header: ResponseHeader | undefined;
  /** The new member, in the response to `member add`. */
  readonly member?: Member | undefined;
  readonly members: Member[];
}

/** `text` is the simple format, newlines included. */
export function membershipReport<T extends MembershipAnswer>(
  method: AnswerOf<T>,
  answer: T,
  text: ByteString,
): Report {
  const { header, member, members } = answer;
  return {
    header,
    text,
    json: ({ hex }) =>
      hex
        ? shapes.object(
            always('header', shapes.hexHeader(header)),
            member === undefined ? undefined : always('member', shapes.hexMember(member)),
            always('members', members.map(shapes.hexMember)),
          )
        : shapes.object(
            shapes.header(header),
            member === undefined ? undefined : always('member', shapes.member(member)),
            unlessEmpty('members', members.map(shapes.member)),
          ),
    bytes: () => method.response.encode(answer),
  };
}

/** `%16x` of an identifier. */
function paddedHex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, ' ');
}

/** `Member <id> <what> cluster <id>`. */
export function memberSentence(
  id: bigint,
  what: string,
  header: ResponseHeader | undefined,
): ByteString {
  return `Member ${paddedHex(id)} ${what} cluster ${paddedHex(header?.clusterId ?? 0n)}\n`;
}
