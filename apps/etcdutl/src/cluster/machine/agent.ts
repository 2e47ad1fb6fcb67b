/** `kvutl cluster agent`: serves one request of a workstation on this machine. `protocol.ts` has the order of the messages. */
import { Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { fieldsOf, parseJson } from '@kv/base';
import type { Io } from '@kv/ctl';
import { fromText, toText } from '@kv/ctl/grammar';
import type { Action, Outcome } from '../model/action.js';
import type { BackupSource, DiskSource, ExportOrder } from '../model/copies.js';
import { problem, problemOf } from '../model/problem.js';
import { explainFullDisk, installMember } from './install-member.js';
import { progressTo, type Machine } from './machine.js';
import type { Received } from './parcel.js';
import { perform, requireService, showLog, type Target } from './perform.js';
import {
  FORMAT,
  frameText,
  type Frame,
  type Named,
  type Request,
  type Results,
} from './protocol.js';
import { reportOn } from './report.js';
import { planInstall, surveyInstall } from './survey.js';

export type AgentIo = Pick<Io, 'stdout' | 'readLine' | 'lines'>;

const ACTIONS: readonly Action['type'][] = [
  'install',
  'start',
  'restart',
  'stop',
  'wipe',
  'uninstall',
];

const send = (io: AgentIo, frame: Frame): void => {
  io.stdout(fromText(frameText(frame)));
};

/** The reads block, so they leave the input as it was for the shell that reads it next. */
function* linesUntilEmpty(io: AgentIo): Generator<string> {
  for (let line = io.readLine().trim(); line !== ''; line = io.readLine().trim()) yield line;
}

async function receiveSealed(io: AgentIo): Promise<AsyncIterable<Uint8Array>> {
  const key = await (await import('./sealed.js')).newOneTimeKey();
  send(io, { type: 'recipient', recipient: key.recipient });
  return key.open(linesUntilEmpty(io));
}

async function receiveCopy(io: AgentIo, machine: Machine, { name }: Named): Promise<Received> {
  const { unpackCopy } = await import('./parcel.js');
  requireService(machine);
  return unpackCopy(await receiveSealed(io), name, machine.places.control);
}

async function sendCopy(io: AgentIo, { places }: Machine, recipient: string): Promise<null> {
  const [{ streamCopy }, { seal }] = await Promise.all([
    import('./examiner.js'),
    import('./sealed.js'),
  ]);
  const order = (await json(await receiveSealed(io))) as ExportOrder;
  await streamCopy(order, places, async (chunks) => {
    for await (const line of seal(Readable.from(chunks), recipient))
      send(io, { type: 'data', line });
  });
  return null;
}

/** Aborts when the workstation has gone. */
function untilEndOfInput(io: AgentIo): AbortSignal {
  const ending = new AbortController();
  const end = (): void => {
    ending.abort();
  };
  Readable.from(io.lines()).on('error', end).on('end', end).resume();
  return ending.signal;
}

const unknown = (what: string): Error =>
  problem('too-old', `this machine's programs do not know the request "${what}". Upgrade them`);

async function respond(
  request: Request,
  machine: Machine,
  io: AgentIo,
): Promise<Results[keyof Results]> {
  const print = progressTo((progress) => {
    send(io, { type: 'progress', progress });
  });
  const targetOf = (identity: Named): Target => ({ machine, identity, folder: identity.name });
  const act = async (member: Named, action: Action): Promise<Outcome> => {
    if (!ACTIONS.includes(action.type)) throw unknown(action.type);
    if (action.type !== 'install') return perform(targetOf(member), action, print);
    await using received = await receiveCopy(io, machine, member);
    const plan = await planInstall(received.copy, machine, action);
    return await installMember(plan, { ...action, rollsBack: true }, print);
  };
  switch (request.type) {
    case 'observe':
      return reportOn(machine);
    case 'plan': {
      await using received = await receiveCopy(io, machine, request.member);
      return (await surveyInstall(received.copy, machine, request.consent)).summary;
    }
    case 'act':
      return act(request.member, request.action);
    case 'logs': {
      const signal = request.log.follows ? untilEndOfInput(io) : new AbortController().signal;
      await showLog(targetOf(request.member), request.log, print, signal);
      return null;
    }
    case 'inspect-disk':
    case 'inspect-backup': {
      const examiner = (await import('./examiner.js')).localExaminer(machine.places);
      const source = await json(await receiveSealed(io));
      return request.type === 'inspect-disk'
        ? examiner.inspectDisk(source as DiskSource)
        : examiner.inspectBackup(source as BackupSource);
    }
    case 'export':
      return sendCopy(io, machine, request.recipient);
    case 'describe': {
      const [{ describeMember }, { seal }] = await Promise.all([
        import('./server/describe.js'),
        import('./sealed.js'),
      ]);
      const text = Buffer.from(JSON.stringify(await describeMember(machine)));
      const lines: string[] = [];
      for await (const line of seal(Readable.from([text]), request.recipient)) lines.push(line);
      return lines;
    }
    default:
      throw unknown(String(fieldsOf(request)['type']));
  }
}

/** Every failure becomes a frame, including one of `openMachine`. */
export async function serveRequest(io: AgentIo, openMachine: () => Machine): Promise<void> {
  send(io, { type: 'hello', format: FORMAT });
  try {
    const request = parseJson(toText(io.readLine()));
    if (typeof fieldsOf(request)['type'] !== 'string')
      throw problem('failed', 'only the kvutl of a workstation can use this command');
    send(io, { type: 'result', value: await respond(request as Request, openMachine(), io) });
  } catch (error) {
    send(io, { type: 'problem', problem: problemOf(explainFullDisk(error)) });
  }
}
