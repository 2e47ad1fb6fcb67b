/** Clusters for `kvctl doctor` to examine, and a shell in which it and its remedies run. Everything ends with the test. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RawClient, wireTransport } from '@kv/client/raw';
import { kvService, PutRequest } from '@kv/proto/kv';
import { freePorts } from '@kv/rpc/testing';
import { expect, onTestFinished, vi } from 'vitest';
import { TestClient } from '../old/client.js';
import { DaemonProcess, temporaryDirectory } from '../old/daemon-process.js';

const bin = fileURLToPath(new URL('../../bin', import.meta.url));
const cache = fileURLToPath(new URL('../../apps/etcd/node_modules/.cache/compiled', import.meta.url));

const WITH_FAULTS = `--expose-gc --import=${new URL('faults.mjs', import.meta.url).href}`;

export interface Finding {
  readonly id: string;
  readonly severity: string;
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly command: string | null;
}

export interface Report {
  readonly code: number;
  readonly ids: readonly string[];
  readonly examined: readonly string[];
  readonly findings: readonly Finding[];
  readonly checks: readonly { name: string; status: string; notChecked: readonly string[] }[];
}

export interface Output {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The time limits are generous, because the machine may be busy. */
export function shell(line: string): Promise<Output> {
  const env = {
    PATH: `${bin}:${process.env['PATH'] ?? ''}`,
    NODE_COMPILE_CACHE: cache,
    ETCDCTL_COMMAND_TIMEOUT: '30s',
    ETCDCTL_DIAL_TIMEOUT: '10s',
  };
  return new Promise((resolve) => {
    execFile('sh', ['-c', line], { env }, (error, stdout, stderr) => {
      resolve({ code: error === null ? 0 : Number(error.code ?? -1), stdout, stderr });
    }).stdin?.end();
  });
}

export async function succeed(line: string): Promise<string> {
  const { code, stdout, stderr } = await shell(line);
  expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

export const eventually = <T>(attempt: () => Promise<T>): Promise<T> =>
  vi.waitFor(attempt, { timeout: 60_000, interval: 100 });

/** `kvctl` is the command with its connection flags. */
export async function examine(kvctl: string, flags = ''): Promise<Report> {
  const { code, stdout, stderr } = await shell(
    `${kvctl} doctor -w json --sample-interval=10ms ${flags}`,
  );
  expect(stderr).toBe('');
  const report = JSON.parse(stdout) as Omit<Report, 'code' | 'ids'>;
  return { ...report, code, ids: report.findings.map(({ id }) => id) };
}

/** Waits until the report has all of these findings. */
export function expectFound(kvctl: string, ...ids: readonly string[]): Promise<Report> {
  return eventually(async () => {
    const report = await examine(kvctl);
    expect(report.ids).toEqual(expect.arrayContaining([...ids]));
    return report;
  });
}

export function expectHealthy(kvctl: string): Promise<Report> {
  return eventually(async () => {
    const report = await examine(kvctl);
    expect(report.findings.filter(({ severity }) => severity !== 'info')).toEqual([]);
    expect(report.code).toBe(0);
    return report;
  });
}

export function commandOf({ findings }: Report, id: string): string {
  return findings.find((finding) => finding.id === id)?.command ?? `exit 99 # no command for ${id}`;
}

/** Waits for the finding, runs its command as printed, and waits until the finding is gone. */
export async function expectCured(kvctl: string, id: string): Promise<Report> {
  // A cluster refuses changes of its members for five seconds after they have connected.
  await eventually(async () => succeed(commandOf(await examine(kvctl), id)));
  return eventually(async () => {
    const report = await examine(kvctl);
    expect(report.ids).not.toContain(id);
    expect(report.examined).not.toEqual([]);
    return report;
  });
}

/**
 * Waits for the finding in the report for people, and restarts each member that it names with exactly the printed settings, one at a time.
 * Returns those lines. A restart also resets a member's measurements, so the caller must provoke the problem again before it expects a cure.
 */
export async function restartAsPrinted(
  kvctl: string,
  id: string,
  members: readonly Patient[],
  flags = '',
): Promise<readonly string[]> {
  const lines = await eventually(async () => {
    const { stdout } = await shell(`${kvctl} doctor --sample-interval=10ms ${flags}`);
    const finding = stdout.split('\n\n').find((text) => text.split(/:? /)[1] === id) ?? '';
    const found = [...finding.matchAll(/^ {4}Restart member (\S+) \(\w+\) with: (.*)$/gm)];
    expect(found, stdout).not.toEqual([]);
    return found;
  });
  for (const [, name, text = ''] of lines) {
    const member = members.find((each) => each.name === name);
    if (member === undefined) throw new Error(`no member is called ${name}`);
    // The shell splits the text, as it would on the member's command line.
    const words = (await succeed(`printf '%s\\n' ${text}`)).trimEnd().split('\n');
    await member.reconfigure(words);
  }
  return lines.map(([, name = '', text = '']) => `${name}: ${text}`);
}

export function folder(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

export interface Setup {
  readonly name?: string;
  readonly program?: string | undefined;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** The variables of `faults.mjs`. They stay in force whatever a remedy does to the environment. */
  readonly faults?: Readonly<Record<string, string>>;
}

export interface Patient {
  readonly name: string;
  readonly url: string;
  readonly peerUrl: string;
  /** The process of the latest start. */
  readonly process: DaemonProcess;
  /** Starts another process. These flags replace the earlier ones of the same name. */
  readonly restart: (...more: readonly string[]) => void;
  /** Stops the member, and starts it with these flags and `NAME=value` variables, which it keeps from then on. Waits until it serves. */
  readonly reconfigure: (settings: readonly string[]) => Promise<void>;
  /** Works only without TLS. */
  readonly client: TestClient;
}

/** Starts one member for each setup, and waits until all serve. */
export async function startCluster<const T extends readonly Setup[]>(
  setups: T,
  scheme: 'http' | 'https' = 'http',
): Promise<{ readonly [K in keyof T]: Patient }> {
  const directory = folder();
  const ports = await freePorts(2 * setups.length);
  const url = (at: number): string => `${scheme}://127.0.0.1:${ports[at] ?? 0}`;
  const names = setups.map(({ name }, at) => name ?? `m${at}`);
  const members = setups.map(({ program, args = [], env, faults }, at): Patient => {
    const flags = [...args];
    const variables = { ...env };
    const start = (...more: readonly string[]): DaemonProcess => {
      const daemon = new DaemonProcess({
        ...(program !== undefined && { program }),
        env: {
          ...variables,
          ...(faults && {
            ...faults,
            NODE_OPTIONS: `${WITH_FAULTS} ${variables['NODE_OPTIONS'] ?? ''}`,
          }),
        },
        args: [
          `--name=${names[at] ?? ''}`,
          `--data-dir=${join(directory, String(at))}`,
          `--listen-client-urls=${url(2 * at)}`,
          `--advertise-client-urls=${url(2 * at)}`,
          `--listen-peer-urls=${url(2 * at + 1)}`,
          `--initial-advertise-peer-urls=${url(2 * at + 1)}`,
          `--initial-cluster=${names.map((name, n) => `${name}=${url(2 * n + 1)}`).join(',')}`,
          // The longest interval that the default election timeout allows, so that a busy test machine does not count as a slow disk.
          '--heartbeat-interval=200',
          '--bcrypt-cost=4',
          ...flags,
          ...more,
        ],
      });
      onTestFinished(() => daemon.end());
      return daemon;
    };
    const client = new TestClient(`127.0.0.1:${ports[2 * at] ?? 0}`);
    onTestFinished(() => {
      client.close();
    });
    const patient = {
      name: names[at] ?? '',
      url: url(2 * at),
      peerUrl: url(2 * at + 1),
      process: start(),
      client,
      restart(...more: readonly string[]): void {
        patient.process = start(...more);
      },
      async reconfigure(settings: readonly string[]): Promise<void> {
        patient.process.kill('SIGTERM');
        await patient.process.exit;
        for (const setting of settings) {
          const [, name, value = ''] = /^(\w+)=(.*)$/.exec(setting) ?? [];
          if (name === undefined) flags.push(setting);
          else variables[name] = value;
        }
        patient.restart();
        await patient.process.line('ready to serve client requests');
      },
    };
    return patient;
  });
  await Promise.all(members.map(({ process }) => process.line('ready to serve client requests')));
  return members as { readonly [K in keyof T]: Patient };
}

export const kvctlFor = (...members: readonly Patient[]): string =>
  `kvctl --endpoints=${members.map(({ url }) => url).join(',')}`;

/** Uses our own transport, which takes a fraction of the CPU time of grpc-js. */
export async function write(
  { url }: Patient,
  count: number,
  value: string,
  writers = 1,
): Promise<void> {
  await using client = await RawClient.open({
    endpoints: [url],
    transport: wireTransport,
    timeoutMs: 60_000,
    exactlyOnce: false,
  });
  const request = PutRequest.create({ key: Buffer.from('key'), value: Buffer.from(value) });
  let left = count;
  const writer = async (): Promise<void> => {
    while (left-- > 0) await client.call(kvService.put, request);
  };
  await Promise.all(Array.from({ length: writers }, writer));
}

export async function lead(target: Patient, members: readonly Patient[]): Promise<void> {
  const { id } = await target.client.self();
  await eventually(async () => {
    for (const { client } of members) if (await client.leads()) await client.moveLeader(id);
    expect(await target.client.leads()).toBe(true);
  });
}
