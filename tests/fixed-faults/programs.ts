/**
 * Runs the programs for the tests in this folder. Each test reproduces a fixed fault from outside, so it can run against any
 * build. `KV_RELEASE` selects a release by its commit, or by the absolute path of a built checkout. The default is this checkout.
 */
import { globSync, readFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import { BIN, identityArgs, initialClusterArgs, Member, releaseFolder, run } from '@kv/harness';
import { expect } from 'vitest';
import { closeAfterTest } from '../support/per-test.js';

function findPrograms(release: string | undefined): string {
  if (release === undefined) return BIN;
  return join(isAbsolute(release) ? release : releaseFolder(release), 'bin');
}

const programs = findPrograms(process.env['KV_RELEASE']);

/** The path of the daemon under test. */
export const daemonPath: string = join(programs, 'etcd');

/** All members have the same name and peer URL, and therefore the same IDs. Each can start on any data directory of a test. */
const IDENTITY = { name: 'm', peerUrl: 'http://127.0.0.1:21401' };

/** Starts the daemon under test as the only member of a cluster. It is killed after the test. */
export async function startMember(
  dataDir: string,
  args: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<Member> {
  const options = { ...IDENTITY, listenPeerUrl: 'http://127.0.0.1:0', program: daemonPath };
  return closeAfterTest(await Member.start({ ...options, dataDir, args, env }));
}

/** Sends a request to the JSON gateway. `path` is the part after `/v3/`. */
export function post({ clientUrl }: Member, path: string, body: object): Promise<Response> {
  return fetch(`${clientUrl}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
}

export function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}

/** Writes a key, and returns the new revision. */
export async function put(member: Member, key: string, value: string): Promise<string> {
  const response = await post(member, 'kv/put', { key: base64(key), value: base64(value) });
  expect(response.status).toBe(200);
  return ((await response.json()) as { header: { revision: string } }).header.revision;
}

/** Returns the `NODE_OPTIONS` that run `code` before the program. */
export function preload(code: string): { readonly NODE_OPTIONS: string } {
  return { NODE_OPTIONS: `--import="data:text/javascript,${encodeURIComponent(code)}"` };
}

export interface Outcome {
  readonly failed: boolean;
  /** Standard output, followed by standard error. */
  readonly text: string;
}

/** Runs the `kvutl` under test. */
export async function kvutl(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  const { code, stdout, stderr } = await run(join(programs, 'kvutl'), args, { env });
  return { failed: code !== 0, text: stdout + stderr };
}

/** Restores a snapshot file or a backup folder into a data directory that `startMember` can use. */
export function restore(
  source: string,
  dataDir: string,
  flags: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  const identity = [...identityArgs({ ...IDENTITY, dataDir }), ...initialClusterArgs([IDENTITY])];
  return kvutl(['snapshot', 'restore', source, ...identity, ...flags], env);
}

/** Returns whether the store in a data directory holds a value, in any revision. */
export function stores(dataDir: string, value: string): boolean {
  const paths = globSync(join(dataDir, 'member', 'snap', 'db*'));
  return paths.some((path) => readFileSync(path).includes(value));
}

export function expectSuccess({ failed, text }: Outcome): void {
  expect(failed, text).toBe(false);
}
