/** Goal: `get`, `history` and `diff` print YAML, and neither they nor a plan show a Secret unasked. Method: the commands on a real server. */
import { Client } from '@kv/client';
import { Member } from '@kv/harness';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { compressed, frame } from '../../../packages/ctl/test/kubernetes/frames.js';
import { KUBERNETES_OBJECTS } from '../../../packages/ctl/test/kubernetes/stored-objects.js';
import { runHere } from '../conformance/run-here.js';
import type { Result } from '../conformance/runner.js';

let server: Member;
beforeAll(async () => {
  server = await Member.start();
});
afterAll(() => server.close());

const run = (args: string): Promise<Result> =>
  runHere(
    [
      `--endpoints=${server.endpoint}`,
      '--dial-timeout=60s',
      '--command-timeout=60s',
      ...args.split(' '),
    ],
    {},
    '',
  );

async function ok(args: string): Promise<string> {
  const { exit, stdout, stderr } = await run(args);
  expect(exit, `${args}: ${stderr}`).toBe(0);
  return stdout;
}

async function put(key: string, value: string): Promise<number> {
  const limits = { timeoutMs: 60_000, dialTimeoutMs: 60_000 };
  await using client = await Client.open({ endpoints: [server.endpoint], ...limits });
  return (await client.kv.put(key, Buffer.from(value, 'latin1'))).revision;
}

/** Reads the output as YAML 1.1, in which more strings need quotes. */
async function documents(args: string): Promise<unknown[]> {
  const text = Buffer.from(await ok(`${args} -w yaml`), 'latin1').toString();
  expect(text).not.toMatch(/[^\P{C}\t\n]/u);
  return Array.from(parseAllDocuments(text, { version: '1.1' }), (each) => each.toJS() as unknown);
}

it('prints an object of Kubernetes as kubectl does', async () => {
  const { key = '', value = '', object = {} } = KUBERNETES_OBJECTS[0] ?? {};
  const revision = await put(key, value.toString('latin1'));
  expect(await documents(`get ${key}`)).toEqual([
    { key, create_revision: revision, mod_revision: revision, version: 1, object },
  ]);
  const metadata = { ...(object['metadata'] as object), resourceVersion: String(revision) };
  expect(await documents(`get ${key} --print-value-only`)).toEqual([{ ...object, metadata }]);
});

it('prints any other value exactly, and no character that a terminal would act on', async () => {
  const data = { on: 'yes', text: 'é\n\x1b[2J\u009b\u202e\u{e0041}\n' };
  const object = { apiVersion: 'v1', kind: 'ConfigMap', data };
  const values = [
    'two\nlines\n',
    '\xff',
    'k8s:enc:kms:v2:a:\0',
    Buffer.from(JSON.stringify(object)).toString('latin1'),
  ];
  for (const [at, value] of values.entries()) await put(`other/${at}`, value);
  expect(await documents('get other/ --prefix --print-value-only')).toEqual([
    { value: 'two\nlines\n' },
    { value_base64: '/w==' },
    { encoding: 'encrypted', provider: 'kms', value_base64: btoa(values[2] ?? '') },
    { ...object },
  ]);
});

it('hides a Secret in YAML and in a plan, and marks a new password of the same length as changed', async () => {
  const secret = (password: string): string =>
    JSON.stringify({ data: { a: btoa(password), b: 'eA==' }, apiVersion: 'v1', kind: 'Secret' });
  const first = await put('secret', secret('hunter-1'));
  const second = await put('secret', secret('hunter-2'));
  const before = { object: { data: { a: '(hidden, 8 bytes)', b: '(hidden, 1 byte)' } } };
  const after = { object: { data: { a: '(hidden, 8 bytes, changed)', b: '(hidden, 1 byte)' } } };
  expect(await documents('get secret')).toMatchObject([before]);
  expect(await documents('history secret')).toMatchObject([{ revision: second, ...after }, before]);
  expect(await documents('history secret --limit 1')).toMatchObject([after]);
  expect(await documents(`diff secret --from ${first}`)).toMatchObject([
    { key: 'secret', changed: ['data.a'], before, after },
  ]);
  const plan = await ok(`undo ${second} --dry-run`);
  expect(plan).toContain('hidden Secret');
  expect(plan).not.toContain('aHVudGVy');
  for (const args of ['get secret', 'history secret', `diff secret --from ${first}`]) {
    expect(await ok(`${args} -w yaml --show-secrets`)).toContain(btoa('hunter-2'));
    expect(await ok(args)).toContain(btoa('hunter-2'));
  }
});

it('decodes a compressed value, hides it if it is a Secret, and undoes it to its exact bytes', async () => {
  const value = (kind: string, text: string): string =>
    compressed(JSON.stringify({ apiVersion: 'v1', kind, data: { a: btoa(text) } }));
  await put('packed', value('Secret', 'hunter-1'));
  const second = await put('packed', value('Secret', 'hunter-2'));
  expect(await documents('history packed')).toMatchObject([
    { object: { data: { a: '(hidden, 8 bytes, changed)' } } },
    { object: { data: { a: '(hidden, 8 bytes)' } } },
  ]);
  expect(await ok(`undo ${second} --dry-run`)).toMatch(/hidden Secret, \d+ bytes\) \(compressed\)/);
  expect(await ok(`undo ${second} --dry-run -w json`)).toContain('"after":{"hidden":true}');

  await put('packed', value('ConfigMap', 'old'));
  const last = await put('packed', value('ConfigMap', 'new'));
  expect(await documents(`diff packed --from ${last - 1}`)).toMatchObject([
    { changed: ['data.a'] },
  ]);
  expect(await ok(`undo ${last} --yes`)).toMatch(/ConfigMap.* \(compressed\) -> /);
  expect(await ok('get packed --print-value-only')).toBe(`${value('ConfigMap', 'old')}\n`);
});

it('prints a frame with an unknown algorithm as bytes', async () => {
  await put('unknown', frame(2, '\xff'));
  expect(await documents('get unknown')).toMatchObject([
    { encoding: 'compressed', value_base64: btoa(frame(2, '\xff')) },
  ]);
});

it('refuses the format for another command before that has any effect', async () => {
  expect((await run('put refused 1 -w yaml')).stderr).toContain('unsupported output format');
  expect(await ok('get refused')).toBe('');
});
