/** What the README of each example and of each core package promises. A scenario runs in the workspace and on the installed tarballs. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@kv/client';
import { DaemonProcess, freePorts, Member, ROOT, succeed, temporaryDirectory } from '@kv/harness';
import { expect, onTestFinished, vi } from 'vitest';

/** The client's README has tests in its own package. */
export const CORE_PACKAGES = ['raft', 'wal', 'mvcc', 'lease', 'watch', 'server', 'ctl'];

export function newFolder(): string {
  const { path, remove } = temporaryDirectory();
  onTestFinished(remove);
  return path;
}

/** Returns the first code block in this language from the README of a folder. */
export function blockOf(folder: string, language: string): string {
  const page = readFileSync(join(folder, 'README.md'), 'utf8');
  const block = page.split(`\n\`\`\`${language}\n`)[1]?.split('```')[0];
  return block ?? expect.unreachable(`The README of ${folder} has no ${language} block.`);
}

/** Starts the example in `folder` for the rest of the test. */
function startExample(folder: string, cwd: string, ...args: readonly string[]): DaemonProcess {
  const example = new DaemonProcess({ program: join(folder, 'main.ts'), cwd, args });
  onTestFinished(() => example.end());
  return example;
}

async function prints(example: DaemonProcess, text: string): Promise<void> {
  await expect.poll(() => example.stdout + example.stderr).toContain(text);
}

/** Writes the program of a package's README into `folder`, and returns its path. */
export function extractProgram(name: string, folder: string): string {
  const file = join(folder, `${name}.mts`);
  writeFileSync(file, blockOf(join(ROOT, 'packages', name), 'ts'));
  return file;
}

export async function checkReadme(name: string, folder: string): Promise<void> {
  await using store = name === 'ctl' ? await Member.start() : undefined;
  // The program must work without the test runner's variables.
  const env = store === undefined ? [] : [`ETCDCTL_ENDPOINTS=${store.clientUrl}`];
  const stdout = await succeed(
    'env',
    ['-i', ...env, process.execPath, extractProgram(name, folder)],
    { cwd: newFolder() },
  );
  expect(stdout).toBe(blockOf(join(ROOT, 'packages', name), 'text'));
}

/** Repeats a request to a replica until it gets a definite response. */
function ask(port: number, method: string, path: string, body?: string): Promise<string> {
  const attempt = async (): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${port}/${path}`, {
      method,
      body: body ?? null,
    });
    expect(response.status).not.toBe(503);
    return (await response.text()).trim();
  };
  return vi.waitFor(attempt, { timeout: 60_000 });
}

async function replicatedMap(folder: string): Promise<void> {
  const cwd = newFolder();
  const [joiner = 0, ...founders] = await freePorts(4);
  const running = new Map<number, DaemonProcess>();
  const start = (port: number): DaemonProcess => {
    const program = startExample(
      folder,
      cwd,
      String(port),
      port === joiner ? 'join' : founders.join(),
    );
    running.set(port, program);
    return program;
  };
  const keys: string[] = [];
  const write = async (port: number): Promise<void> => {
    for (let n = 0; n < 25; n += 1) {
      const key = `key-${keys.length}`;
      expect(await ask(port, 'PUT', `keys/${key}`, key)).toBe('OK');
      keys.push(key);
    }
  };
  const expectAllWrites = async (port: number): Promise<void> => {
    expect(await Promise.all(keys.map((key) => ask(port, 'GET', `keys/${key}`)))).toEqual(keys);
  };

  founders.forEach(start);
  const [first = 0] = founders;
  await write(first);
  const leader = await vi.waitUntil(
    async () => Number((await ask(first, 'GET', 'members')).split(' ').at(-1)),
    { timeout: 60_000 },
  );
  const [second = 0, third = 0] = founders.filter((port) => port !== leader);
  await running.get(leader)?.end();
  await write(second);
  start(leader);
  await expectAllWrites(leader);

  const joined = start(joiner);
  expect(await ask(second, 'PUT', `members/${joiner}`)).toBe('OK');
  await prints(joined, 'restored the snapshot');
  expect(await ask(joiner, 'DELETE', `members/${leader}`)).toBe('OK');
  await write(joiner);

  // These two are a majority only if both changes of the membership have survived.
  await expectAllWrites(third);
  await Promise.all([...running.values()].map((program) => program.end()));
  [third, joiner].forEach(start);
  await expectAllWrites(joiner);
}

async function localStore(folder: string): Promise<void> {
  const cwd = newFolder();
  const output = (): Promise<string> => succeed(join(folder, 'main.ts'), [], { cwd });
  expect(await output()).toBe(blockOf(folder, 'text'));
  expect(await output()).toContain('revision 6: colour is blue');
}

async function service(folder: string): Promise<void> {
  await using store = await Member.start();
  const endpoint = store.clientUrl;
  await using client = await Client.open({ endpoints: [endpoint] });
  const start = (name: string): DaemonProcess => startExample(folder, folder, name, endpoint);
  const one = start('one');
  await prints(one, 'one leads one\n');
  const two = start('two');
  await Promise.all([prints(one, 'one leads one, two\n'), prints(two, 'two serves')]);

  const greeting = async (): Promise<string> =>
    (await fetch(/http:\S+/.exec(two.stdout)?.[0] ?? '')).text();
  expect(await greeting()).toBe('Hello from two\n');
  await client.kv.put('greeter/config/greeting', 'Welcome');
  await expect.poll(greeting).toBe('Welcome from two\n');

  await one.end();
  await prints(two, 'two leads two\n');
  two.kill('SIGTERM');
  expect((await two.exit).code, two.stdout + two.stderr).toBe(0);
  expect(await client.service('greeter/instances').resolve()).toEqual([]);
}

export const EXAMPLES = [
  ['replicated-map', replicatedMap],
  ['local-store', localStore],
  ['service', service],
] as const;
