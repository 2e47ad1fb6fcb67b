/** Goal: kvctl sends no plain text where it was asked for TLS. Method: run it against a port at which nothing listens. */
import { Authority, freePort, temporaryDirectory } from '@kv/harness';
import { afterAll, expect, test } from 'vitest';
import { refusePlaintext } from '../src/connect/plaintext.js';
import type { ClientConfig } from '../src/connect/config.js';
import { processIo, run } from '../src/index.js';

const { path: dir, remove } = temporaryDirectory();
afterAll(remove);
const ca = new Authority(dir).file;
const url = `http://127.0.0.1:${await freePort()}`;
const REFUSAL = `asks for TLS, but the endpoint ${url} would get plain text`;

async function outputOf(args: string[], variables: Record<string, string> = {}): Promise<string> {
  let printed = '';
  const print = (text: unknown): void => {
    printed += String(text);
  };
  const io = { ...processIo(), stdout: print, stderr: print };
  await run([...args, '--command-timeout=50ms'], new Map(Object.entries(variables)), io);
  return printed;
}

const GET = ['get', 'k', `--endpoints=${url}`];

test.each([
  [[...GET, `--cacert=${ca}`], '--cacert'],
  [[...GET, '--insecure-transport=false'], '--insecure-transport=false'],
  [['make-mirror', `--dest-cacert=${ca}`, url], '--dest-cacert'],
])('a typed TLS option refuses an http endpoint (%#)', async (args, option) => {
  expect(await outputOf(args)).toContain(`${option} ${REFUSAL}`);
});

test('it is tried if the user insists, and on loopback if the option is a variable', async () => {
  const tried = 'context deadline exceeded';
  expect(await outputOf([...GET, `--cacert=${ca}`, '--insecure-transport'])).toContain(tried);
  expect(await outputOf(GET, { ETCDCTL_CACERT: ca })).toContain(tried);
});

test('of the URLs that members advertise, only one on loopback may lack TLS', () => {
  const tls = { cacert: ca, cert: '', key: '', isOnCommandLine: true };
  const config = { endpoints: ['https://a:1'], tls } as unknown as ClientConfig;
  refusePlaintext([url], config);
  expect(() => {
    refusePlaintext(['https://a:1', 'http://b:1'], config);
  }).toThrow('http://b:1 would get plain text');
});
