/**
 * Runs the programs for the tests in this folder. Each test reproduces a fault of release 0.2.0 from outside, so it can run against any
 * build. `KV_RELEASE` selects a release by its commit, or by the absolute path of a built checkout. The default is this checkout.
 */
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, onTestFinished } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';
import type { DaemonOptions } from '../old/daemon-process.js';
import { releasedDaemon } from '../old/released-version.js';

async function findPrograms(release: string | undefined): Promise<string> {
  if (release === undefined) return fileURLToPath(new URL('../../bin', import.meta.url));
  if (isAbsolute(release)) return join(release, 'bin');
  const daemon = await releasedDaemon(release);
  if (daemon === undefined) throw new Error(`release ${release} cannot be built on this machine`);
  return dirname(daemon);
}

const programs = await findPrograms(process.env['KV_RELEASE']);

/** The path of the daemon under test. */
export const daemonPath: string = join(programs, 'etcd');

/** Creates a folder that is removed after the test. */
export function testFolder(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

/** Starts a process that is killed after the test. The default program is the daemon under test. */
export function launch(options: DaemonOptions): DaemonProcess {
  const daemon = new DaemonProcess({ program: daemonPath, ...options });
  onTestFinished(() => daemon.end());
  return daemon;
}

export interface Member {
  readonly daemon: DaemonProcess;
  /** The URL of the client listener. */
  readonly url: string;
}

/** Starts the only member of a cluster, and waits until it serves clients. */
export async function startMember(
  dataDir: string,
  flags: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<Member> {
  const daemon = launch({ args: memberArgs(dataDir, ...flags), env });
  return { daemon, url: `http://${await daemon.ready()}` };
}

/**
 * Starts a member that the tests of a file share, and kills it after the last one. `flagsIn` gets a temporary folder for additional files.
 */
export async function startSharedMember(
  flagsIn: (folder: string) => readonly string[] = () => [],
): Promise<Member & { readonly folder: string }> {
  const directory = temporaryDirectory();
  const args = memberArgs(join(directory.path, 'data'), ...flagsIn(directory.path));
  const daemon = new DaemonProcess({ program: daemonPath, args });
  afterAll(async () => {
    await daemon.end();
    directory.remove();
  });
  return { daemon, url: `http://${await daemon.ready()}`, folder: directory.path };
}

/** Shuts a member down cleanly. */
export async function stop({ daemon }: Pick<Member, 'daemon'>): Promise<void> {
  daemon.kill('SIGTERM');
  await daemon.exit;
}

/** Sends a request to the JSON gateway. `path` is the part after `/v3/`. */
export function post({ url }: Member, path: string, body: object): Promise<Response> {
  return fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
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
export function kvutl(
  args: readonly string[],
  env: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  return new Promise((resolve) => {
    const options = { env: { PATH: process.env['PATH'], ...env } };
    execFile(join(programs, 'kvutl'), args, options, (error, stdout, stderr) => {
      resolve({ failed: error !== null, text: stdout + stderr });
    });
  });
}

/** Restores a snapshot file or a backup folder into a data directory that `startMember` can use. */
export function restore(
  source: string,
  dataDir: string,
  flags: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<Outcome> {
  const identity = memberArgs(dataDir).filter((arg) => /^--(data-dir|name|initial-)/.test(arg));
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
