/**
 * Fixed faults of `undo` and `import`. Each test starts with the commands that showed the fault, and uses another flag only if kvctl advises it.
 */
import { DAEMON } from '@kv/harness';
import { expect, test } from 'vitest';
import { fileWith, linesOf, newPath, useServer } from './history-bench.js';

const { run, ok, ask, meanwhile, revision } = useServer(DAEMON, []);
const valueOf = async (key: string): Promise<string> =>
  (await ok(`get ${key} --print-value-only`)).trimEnd();

test('a user who rolls back /registry/ is led to a restore that spares other namespaces and puts owners first', async () => {
  const put = (path: string, kind: string, metadata: object = {}): Promise<string> => {
    const object = { apiVersion: 'v1', kind, metadata: { uid: path, ...metadata } };
    return ok(`put /registry/${path} ${JSON.stringify(object)}`);
  };
  const [owner, dependent] = ['serviceaccounts/shop/owner', 'pods/shop/owned'];
  await put('namespaces/kube-system', 'Namespace');
  await put('namespaces/shop', 'Namespace');
  await put(owner, 'ServiceAccount');
  await put(dependent, 'Pod', { ownerReferences: [{ uid: owner }] });
  await ok('put /registry/leases/kube-node-lease/node old');
  const good = await revision();
  for (const path of [dependent, owner, 'namespaces/shop']) await ok(`del /registry/${path}`);
  await put('configmaps/other/new', 'ConfigMap');
  await ok('put /registry/leases/kube-node-lease/node renewed');

  const { stderr } = await run(`undo --prefix /registry/ --to ${good} --dry-run`);
  const scope = stderr.includes('undo --namespace') ? '--namespace shop' : '--prefix /registry/';
  await ok(`undo ${scope} --to ${good} --yes`);
  const writtenAt = async (path: string): Promise<number> =>
    Number(/"mod_revision":(\d+)/.exec(await ok(`get /registry/${path} -w json`))?.[1]);
  expect({
    keepsOtherTeam: (await valueOf('/registry/configmaps/other/new')) !== '',
    lease: await valueOf('/registry/leases/kube-node-lease/node'),
    isOwnerFirst: (await writtenAt(owner)) < (await writtenAt(dependent)),
  }).toEqual({ keepsOtherTeam: true, lease: 'renewed', isOwnerFirst: true });
});

test('SIGHUP stops a plan as SIGTERM does, with a way to continue', async () => {
  for (const signal of ['SIGTERM', 'SIGHUP'] as const) {
    const words = `import ${fileWith(linesOf(`${signal}/`, 300))} --plan-file ${newPath()}`;
    const { stderr } = await ask(
      words,
      () => 'y\n',
      (signals, listener) => {
        if (signals.includes(signal)) listener();
      },
    );
    expect(stderr, `the output after ${signal}`).toMatch(/interrupted[^]*--resume/);
  }
});

test('a key that changes during each question does not defeat a rollback', async () => {
  await ok('put beat/config old');
  await ok('put beat/heart 0');
  const words = `undo --prefix beat/ --to ${await revision()}`;
  await ok('put beat/config new');
  await ok('put beat/heart 1');
  const answer = (): string => (meanwhile('put beat/heart 2'), 'y\n');
  const { stderr } = await ask(words, answer);
  await ask(stderr.includes('--skip-changed') ? `${words} --skip-changed` : words, answer);
  expect(await valueOf('beat/config'), stderr).toBe('old');
});

test.each(['2020-12-29T19:45Z', '2020-12-30T01:15:00+0530'])('--at reads %s', async (time) => {
  // This member records no times, which it gets to say only if kvctl has understood the time.
  expect((await run(`get key --at ${time}`)).stderr).toContain(
    'no times of revisions are recorded',
  );
});

test.each([
  ['etcdctl', `{"header":{},"kvs":[{"key":"${btoa('etcdctl')}","value":"MTA="}],"count":1}\n`],
  ['consul', JSON.stringify([{ key: 'consul', flags: 0, value: 'MTA=' }], undefined, '\t')],
])('import reads the JSON of %s', async (key, content) => {
  await ok(`import ${fileWith(content)} --yes`);
  expect(await valueOf(key)).toBe('10');
});
