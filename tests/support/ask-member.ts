/**
 * Runs a single member just long enough to query it. The member is our daemon, or another program that takes the same
 * flags.
 */
import { Client, type ClientOptions } from '@kv/client';
import { freePort, Member } from '@kv/harness';

export interface Asked {
  readonly dataDir: string;
  /** The program to run. The default is our daemon. */
  readonly program?: string | undefined;
  readonly auth?: ClientOptions['auth'];
  /** Additional command-line flags. */
  readonly args?: readonly string[];
}

/** Starts a member on the data directory, runs `question` with a client, and shuts the member down gracefully. */
export async function askMember<T>(
  { dataDir, program, auth, args }: Asked,
  question: (client: Client) => Promise<T>,
): Promise<T> {
  const url = `http://127.0.0.1:${await freePort()}`;
  // The advertised URLs are fixed, so that the member has the same ID and the same entry in the member list at every start.
  await using member = await Member.start({
    dataDir,
    program,
    args,
    clientUrl: 'http://127.0.0.1:1',
    listenClientUrl: url,
    peerUrl: 'http://127.0.0.1:2',
    listenPeerUrl: 'http://127.0.0.1:0',
  });
  await using client = await Client.open({
    dialTimeoutMs: 60_000,
    endpoints: [url],
    ...(auth === undefined ? {} : { auth }),
  });
  const answer = await question(client);
  await member.stop();
  return answer;
}
