/**
 * Goal: clients of the JSON gateway see no difference between our daemon and etcd 3.7.1. Method: send the requests of a recording to one
 * member, in order, and compare status, headers and JSON with the recorded responses. `KV_LONG=1` also checks the recording against etcd,
 * and `UPDATE_TESTDATA=1` records etcd's responses anew.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import { expect, test } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import { DaemonProcess, temporaryDirectory } from '../old/daemon-process.js';
import { Caller } from './gateway/caller.js';
import { readScript, writeScript } from './gateway/script.js';
import type { Block } from './gateway/script.js';
import { reference } from './transcript-of.js';

const goldenFile = new URL('gateway/etcd-3.7.1.txt', import.meta.url);
const golden = readScript(readFileSync(goldenFile, 'utf8'));

/**
 * Sends the requests to a fresh member and returns them with its responses. `program` is the server to run; the default
 * is our daemon.
 */
async function answersOf(blocks: readonly Block[], program?: string): Promise<readonly Block[]> {
  const directory = temporaryDirectory();
  const { server, clients } = writeCertificatesOf(directory.path, ['root']);
  const [plain = 0, secure = 0, peer = 0] = await freePorts(3);
  const own = clients.get('root');
  const peerUrl = 'http://127.0.0.1:21401';
  const daemon = new DaemonProcess({
    ...(program === undefined ? {} : { program }),
    args: [
      ...['--name=m', `--data-dir=${join(directory.path, 'data')}`],
      `--listen-client-urls=http://127.0.0.1:${plain},https://127.0.0.1:${secure}`,
      `--advertise-client-urls=http://127.0.0.1:21400`,
      `--listen-peer-urls=http://127.0.0.1:${peer}`,
      ...[`--initial-advertise-peer-urls=${peerUrl}`, `--initial-cluster=m=${peerUrl}`],
      ...[`--cert-file=${server.certFile}`, `--key-file=${server.keyFile}`],
      ...[`--trusted-ca-file=${server.authorityFile}`, '--client-cert-auth'],
      // etcd's gateway is a gRPC client of its own member, and needs this certificate to connect to it.
      ...[`--client-cert-file=${own?.certFile ?? ''}`, `--client-key-file=${own?.keyFile ?? ''}`],
      ...['--bcrypt-cost=4', '--unsafe-no-fsync'],
    ],
  });
  const caller = new Caller({ plain, secure, server, clients });
  try {
    await daemon.line('ready to serve client requests');
    const answered: Block[] = [];
    for (const block of blocks) {
      answered.push({ ...block, answer: await caller.ask(block.request) });
    }
    return answered;
  } finally {
    caller.close();
    await daemon.end();
    directory.remove();
  }
}

test('our gateway answers as recorded', { timeout: 120_000 }, async () => {
  expect(writeScript(await answersOf(golden))).toBe(writeScript(golden));
});

// etcd occasionally leaves one of these requests unanswered. This test checks the golden file and not our code, so it
// runs only with the long tests (`KV_LONG=1`) or to record the file.
const checksRecording = process.env['KV_LONG'] === '1' || process.env['UPDATE_TESTDATA'] === '1';

test.runIf(checksRecording && reference !== undefined)(
  'the gateway of etcd answers as recorded',
  { timeout: 120_000 },
  async () => {
    const theirs = writeScript(await answersOf(golden, reference));
    if (process.env['UPDATE_TESTDATA'] === '1') writeFileSync(goldenFile, theirs);
    expect(theirs).toBe(readFileSync(goldenFile, 'utf8'));
  },
);
