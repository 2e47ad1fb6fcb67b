/** What an operator does with a follower and its source. */
import { dirname } from 'node:path';
import type { Member, MemberOptions } from '@kv/harness';
import { expect } from 'vitest';
import { RunningKvctl } from './running-command.js';

export const PATIENT = { timeout: 300_000, interval: 250 } as const;

export function followerOf(source: Member, ...args: readonly string[]): MemberOptions {
  const clusterArgs = [`--follow=${source.clientUrl}`, '--follow-check-interval=200ms'];
  return { name: 'follower', clusterArgs, args, credentials: source.credentials };
}

/** Kills the member and starts it again. `flags` apply to this start only. */
export async function restart(member: Member, ...flags: readonly string[]): Promise<void> {
  await member.kill();
  await member.launch(...flags).ready();
}

/** A follower serves a linearizable read only once it has the source's revision. */
export async function catchUp(follower: Member): Promise<void> {
  await expect.poll(async () => (await begin(follower, 'get', 'any').result).code, PATIENT).toBe(0);
}

/** Starts `kvctl` in the member's temporary directory. `ctlArgs` would conflict with the longer timeouts of `RunningKvctl`. */
export function begin(member: Member, ...args: readonly string[]): RunningKvctl {
  const { user } = member.credentials;
  const login = user === undefined ? [] : [`--user=${user.name}:${user.password}`];
  return new RunningKvctl(
    [`--endpoints=${member.clientUrl}`, ...login, ...args],
    dirname(member.dataDir),
  );
}

/** Returns the standard output of a command that must succeed. */
export async function ok(member: Member, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await begin(member, ...args).result;
  expect(code, `${args.join(' ')}: ${stdout}${stderr}`).toBe(0);
  return stdout;
}

/** Returns the standard error of a command that must fail. */
export async function refused(member: Member, ...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await begin(member, ...args).result;
  expect(code, `${args.join(' ')}: ${stdout}${stderr}`).not.toBe(0);
  return stderr;
}

/** Writes a key, and returns its revision. */
export async function put(
  member: Member,
  key: string,
  value: string,
  ...flags: readonly string[]
): Promise<number> {
  const output = await ok(member, 'put', key, value, '-w=json', ...flags);
  return (JSON.parse(output) as { header: { revision: number } }).header.revision;
}

export async function valueOf(
  member: Member,
  key: string,
  ...flags: readonly string[]
): Promise<string> {
  return (await ok(member, 'get', key, '--print-value-only', ...flags)).trim();
}
