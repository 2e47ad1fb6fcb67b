/**
 * Goal: a program keeps working while its certificates are renewed on disk, even if the CA file is updated late.
 * Method: replace a server in this process, on the same port, by one with another certificate.
 */
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ServerCredentials } from '@grpc/grpc-js';
import { PutResponse, RangeResponse, kvService } from '@kv/proto/kv';
import { selfSigned, type SelfSigned } from '@kv/rpc/testing';
import { afterAll, expect, test } from 'vitest';
import { wireTransport } from '@kv/rpc/client';
import type { KvError } from '../src/calls/errors.js';
import { Client } from '../src/client.js';
import { grpcJsTransport } from '../src/transport/grpc-js.js';
import { fakeServer, type FakeServer } from './fake-server.js';

const directory = mkdtempSync(join(tmpdir(), 'kv-client-renewal-'));
afterAll(() => {
  rmSync(directory, { recursive: true });
});

const [before, after] = [selfSigned('before'), selfSigned('after')];
const header = { clusterId: 1n, memberId: 1n, revision: 1n, raftTerm: 1n };

function serve({ key, cert }: SelfSigned, address?: string): Promise<FakeServer> {
  const pair = { private_key: Buffer.from(key), cert_chain: Buffer.from(cert) };
  const answers = {
    [kvService.put.path]: () => kvService.put.response.encode(PutResponse.create({ header })),
    [kvService.range.path]: () => kvService.range.response.encode(RangeResponse.create({ header })),
  };
  return fakeServer(answers, {}, ServerCredentials.createSsl(null, [pair]), address);
}

const title =
  '%s: a call tells at once that a renewed certificate is not trusted; what waits goes on when the file of authorities is renewed, too';

test.each([
  ['wire', wireTransport],
  ['grpc-js', grpcJsTransport],
])(title, async (name, transport) => {
  const caFile = join(directory, `${name}.pem`);
  writeFileSync(caFile, before.cert);
  const first = await serve(before);
  const { endpoint } = first;
  await using client = await Client.open({ endpoints: [endpoint], tls: { caFile }, transport });
  await client.kv.put('k', 'v');
  await first[Symbol.asyncDispose]();

  await using _second = await serve(after, endpoint);
  const untrusted = 'certificateUntrusted';
  const codeOfPut = (): Promise<unknown> =>
    client.kv.put('k', 'v').catch((error: unknown) => (error as KvError).code);
  // The first one may find the old connection dying.
  await expect.poll(codeOfPut).toBe(untrusted);
  const limited = client.lock('l', { timeoutMs: 300 });
  await expect(limited).rejects.toMatchObject({ code: 'deadline', reason: untrusted });
  const leader = client.election('e').observe().next();

  // In the middle of a renewal the file is missing, and its previous contents stay in use.
  renameSync(caFile, `${caFile}.old`);
  await expect(client.kv.put('k', 'v')).rejects.toMatchObject({ code: untrusted });
  writeFileSync(caFile, after.cert);
  expect(await leader).toEqual({ done: false, value: undefined });
  await client.kv.put('k', 'v');
});

test('files that cannot be read, and two answers to one question, are mistakes in the settings', async () => {
  const open = (tls: object): Promise<Client> => Client.open({ endpoints: ['h:1'], tls });
  const caFile = join(directory, 'none.pem');
  const missing = { code: 'config', message: expect.stringContaining('`tls.caFile`') as string };
  await expect(open({ caFile })).rejects.toMatchObject(missing);
  writeFileSync(caFile, `\ufeff${before.cert}`, 'utf16le');
  await expect(open({ caFile })).rejects.toThrow(`${caFile} is in UTF-16`);
  const both = { code: 'config', message: '`tls.ca` and `tls.caFile` exclude each other' };
  await expect(open({ caFile, ca: before.cert })).rejects.toMatchObject(both);
});
