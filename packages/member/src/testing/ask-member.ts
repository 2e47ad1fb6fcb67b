/**
 * Answers requests to a member's peer API for the in-memory networks. The responses are the same as over HTTP, but no
 * socket is involved.
 */
import { utf8 } from '@kv/base';
import type { MemberHandle } from '../member-handle.js';
import { answerPeer } from '../peer-api/answer-peer.js';
import { reply, type PeerReply } from '../peer-api/peer-reply.js';
import type { LookupAnswer } from '../ports/bootstrap-network.js';
import type { PeerAnswer, PeerRequest } from '../ports/peer-transport.js';
import { SERVER_VERSION } from '../ports/version.js';

/** The parts of an open member that answer peer requests. */
export type AskedMember = Pick<MemberHandle, 'peerApi' | 'view'>;
type Asked = Pick<PeerRequest, 'method' | 'path' | 'body' | 'token'> & {
  readonly isVerified?: boolean;
};

/** Sends `member` a request on behalf of another member of its cluster. */
export async function askMember(member: AskedMember, request: Asked): Promise<PeerAnswer> {
  const { status, body } = await answerOf(member, request);
  return { status, body: Buffer.from(body) };
}

/** Sends `member` a GET request on behalf of a member that has not joined the cluster yet. */
export async function lookUpMember(
  member: AskedMember,
  path: string,
  {
    body = new Uint8Array(0),
    isVerified = false,
  }: Partial<Pick<Asked, 'body' | 'isVerified'>> = {},
): Promise<LookupAnswer> {
  const question = { method: 'GET', path, body, isVerified } as const;
  const answer = await askMember(member, question);
  return { ...answer, clusterId: member.view().clusterId.toString(16) };
}

async function answerOf(
  member: AskedMember,
  { method, path, body, token, isVerified = false }: Asked,
): Promise<PeerReply> {
  if (path !== '/version') {
    const headers = token === undefined ? {} : { authorization: token };
    // In-memory callers always wait for the response. A shared signal would keep every member alive that was killed during a request.
    const { signal } = new AbortController();
    return await answerPeer(member.peerApi, { method, path, body, headers, isVerified }, signal);
  }
  const version = { etcdserver: SERVER_VERSION, etcdcluster: member.view().clusterVersion };
  return reply('application/json', utf8(JSON.stringify(version)));
}
