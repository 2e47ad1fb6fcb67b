/** The servers that the client is tested against, and the hooks that tie a member to a test or a `describe`. */
import { DAEMON, etcdPath, Member, need, type MemberOptions } from '@kv/harness';
import { wireTransport } from '@kv/rpc/client';
import { afterAll, beforeAll, onTestFinished } from 'vitest';
import { Client } from '../src/client.js';
import { closeExpectingNoCrash } from './no-crash.js';

const ETCD = { name: 'etcd', program: etcdPath(), skipReason: need.etcd() };
export const SERVERS = [ETCD, { name: 'ours', program: DAEMON, skipReason: undefined }];

/** For tests that need only one server. Without etcd, its case is reported as skipped and our server runs instead. */
export const PREFERABLY_ETCD = ETCD.skipReason === undefined ? [ETCD] : SERVERS;

/** Starts a member for the current test, which fails if the member crashes. */
export async function serverForTest(options?: MemberOptions): Promise<Member> {
  const server = await Member.start(options);
  onTestFinished(() => closeExpectingNoCrash(server));
  return server;
}

export interface ServerAndClient {
  readonly server: Member;
  readonly client: Client;
}

/** Hands over a member and a client before the first test of a `describe`, and closes them after the last. */
export function withServer(program: string, take: (started: ServerAndClient) => void): void {
  let server: Member | undefined;
  let client: Client | undefined;
  beforeAll(async () => {
    server = await Member.start({ program });
    client = await Client.open({ endpoints: [server.endpoint], transport: wireTransport });
    take({ server, client });
  }, 120_000);
  afterAll(async () => {
    await client?.close();
    if (server !== undefined) await closeExpectingNoCrash(server);
  });
}
