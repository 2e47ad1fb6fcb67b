/**
 * Runs a single member just long enough to query it. The member is our daemon, or another program that takes the same
 * flags.
 */
import { Client, type ClientOptions } from '@kv/client';
import { freePorts } from '@kv/rpc/testing';
import { DaemonProcess } from '../old/daemon-process.js';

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
  { dataDir, program, auth, args: more = [] }: Asked,
  question: (client: Client) => Promise<T>,
): Promise<T> {
  const [clientPort = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${clientPort}`;
  const args = [
    ...['--name=m', `--data-dir=${dataDir}`, `--listen-client-urls=${url}`],
    ...['--advertise-client-urls=http://127.0.0.1:1', '--listen-peer-urls=http://127.0.0.1:0'],
    '--initial-advertise-peer-urls=http://127.0.0.1:2',
    '--initial-cluster=m=http://127.0.0.1:2',
    ...more,
  ];
  const daemon = new DaemonProcess({ args, ...(program === undefined ? {} : { program }) });
  try {
    await daemon.line('ready to serve client requests');
    await using client = await Client.open({
      endpoints: [url],
      ...(auth === undefined ? {} : { auth }),
    });
    const answer = await question(client);
    daemon.kill('SIGTERM');
    await daemon.exit;
    return answer;
  } finally {
    await daemon.end();
  }
}
