/**
 * Goal: clients of the JSON gateway see no difference between our daemon and etcd 3.7.1. Method: send the requests of a recording to one
 * member, in order, and compare status, headers and JSON with the recorded responses. A second test checks the recording against etcd,
 * and `UPDATE_TESTDATA=1` records etcd's responses anew.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import {
  Authority,
  etcdPath,
  freePort,
  Member,
  need,
  needs,
  temporaryDirectory,
} from '@kv/harness';
import { expect, test } from 'vitest';
import { Caller } from './gateway/caller.js';
import { readScript, writeScript } from './gateway/script.js';
import type { Block } from './gateway/script.js';

const goldenFile = new URL('gateway/etcd-3.7.1.txt', import.meta.url);
const golden = readScript(readFileSync(goldenFile, 'utf8'));

/**
 * Sends the requests to a fresh member and returns them with its responses. `program` is the server to run; the default
 * is our daemon.
 */
async function answersOf(blocks: readonly Block[], program?: string): Promise<readonly Block[]> {
  using directory = temporaryDirectory();
  const authority = new Authority(directory.path);
  const server = authority.issue('localhost', { usage: 'server' });
  const root = authority.issue('root', { usage: 'client' });
  const [plain, secure] = [await freePort(), await freePort()];
  const urls = `http://127.0.0.1:${plain},https://127.0.0.1:${secure}`;
  // etcd's gateway is a gRPC client of its own member, and connects to one of the gRPC listeners at random. Over TLS, a
  // request without a token would act as the user of the gateway's certificate. So etcd gets one gRPC listener, without TLS.
  const isEtcd = program !== undefined;
  await using member = await Member.create({
    program,
    // The recording contains the advertised URLs, and the IDs that are derived from them.
    clientUrl: 'http://127.0.0.1:21400',
    peerUrl: 'http://127.0.0.1:21401',
    listenClientUrl: isEtcd ? `http://127.0.0.1:${await freePort()}` : urls,
    listenPeerUrl: `http://127.0.0.1:${await freePort()}`,
    tls: { client: server, isMutual: true },
    args: [
      ...(isEtcd ? [`--listen-client-http-urls=${urls}`] : []),
      // This is etcd's default. Ours refuses the request from a page of another origin.
      ...['--cors=*', '--bcrypt-cost=4', '--unsafe-no-fsync'],
    ],
  });
  await member.start();
  const caller = new Caller({ plain, secure, server, clients: new Map([['root', root]]) });
  try {
    const answered: Block[] = [];
    for (const block of blocks) {
      const { method, path, body } = block.request;
      const answer = await caller.ask(block.request).catch((cause: unknown) => {
        throw new Error(`${method} ${path} got no complete response to ${body}`, { cause });
      });
      answered.push({ ...block, answer });
    }
    return answered;
  } finally {
    caller.close();
  }
}

test('our gateway answers as recorded', { timeout: 120_000 }, async () => {
  expect(writeScript(await answersOf(golden))).toBe(writeScript(golden));
});

test(
  'the gateway of etcd answers as recorded',
  { ...needs(need.etcd()), timeout: 120_000 },
  async () => {
    // etcd's release was built with Go 1.26. The JSON package of Go 1.27 words one error differently.
    const theirs = writeScript(await answersOf(golden, etcdPath())).replace(
      'invalid escape sequence `\\\\x` in string',
      "invalid character 'x' in string escape code",
    );
    if (process.env['UPDATE_TESTDATA'] === '1') writeFileSync(goldenFile, theirs);
    expect(theirs).toBe(readFileSync(goldenFile, 'utf8'));
  },
);
