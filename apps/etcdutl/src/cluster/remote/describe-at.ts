/** Asks a machine for the settings and the keys of its member, from which `adopt` writes a folder. */
import { text } from 'node:stream/consumers';
import { errorOf, fieldsOf, parseJson } from '@kv/base';
import { newOneTimeKey } from '../machine/sealed.js';
import type { Described } from '../machine/server/describe.js';
import { problem, problemOf } from '../model/problem.js';
import { callAgent } from './agent-call.js';
import { findPrograms } from './programs.js';
import { Connection, loginTurns, outputOf } from './ssh.js';

const inTurn = loginTurns();

async function linesOf(connection: Connection, kvutl: string): Promise<string[]> {
  const key = await newOneTimeKey();
  const request = { type: 'describe', recipient: key.recipient } as const;
  const response = await callAgent(connection, { kvutl, request });
  if (response !== undefined) return [await text(key.open(response.value))];
  return outputOf(connection, { script: ['"$1" cluster describe'], args: [kvutl] });
}

export async function describeAt(
  destination: string,
  sshOptions: readonly string[],
): Promise<Described> {
  await using connection = new Connection({ destination, options: sshOptions }, inTurn);
  const { kvutl } = await findPrograms(connection);
  if (kvutl === '')
    throw problem(
      'no-programs',
      `${destination} has no kvutl, neither in /opt/kv/bin nor on root's PATH`,
    );
  const lines = await linesOf(connection, kvutl).catch((error: unknown) => {
    throw problem(problemOf(error).code, `${destination}: ${errorOf(error).message}`);
  });
  const described = parseJson(lines.at(-1) ?? '');
  if (fieldsOf(described)['format'] === 1) return described as Described;
  throw problem(
    'too-old',
    `the kvutl on ${destination} is of another release. Put the programs of this one there; the member need not restart for that`,
  );
}
