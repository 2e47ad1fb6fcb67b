/**
 * Goal: the chart renders what its values say, refuses wrong ones by name, and the files that derive from it are current. Method: helm
 * without a cluster. With `KV_UPDATE_DOCS=1`, the derived files are rewritten.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { needs, ROOT, run, succeed, temporaryDirectory } from '@kv/harness';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { generateManifest, MANIFEST } from './manifest.js';
import { CHART, helm, needHelm, textOf } from './rig/helm.js';
import { POST_QUANTUM_RECIPIENT, RECIPIENT, VARIANTS } from './variants.js';

const folder = temporaryDirectory();
afterAll(() => {
  folder.remove();
});

const read = (...path: readonly string[]): string => readFileSync(join(...path), 'utf8');

function expectFile(path: string, text: string): void {
  if (process.env['KV_UPDATE_DOCS'] === '1') writeFileSync(path, text);
  expect(read(path), 'run this test with KV_UPDATE_DOCS=1 to update the file').toBe(text);
}

function valuesOf(variant: string): string {
  const file = join(folder.path, `${variant}.json`);
  writeFileSync(file, JSON.stringify(VARIANTS[variant]));
  return `--values=${file}`;
}

const render = (...args: readonly string[]): Promise<string> =>
  textOf(helm('template', 'shop', CHART, '--namespace=north', ...args));

// A chart can read only files inside its own folder.
it.each(['alerts.yaml', 'dashboard.json'])('the chart has a copy of %s', (name) => {
  expectFile(join(CHART, 'files', name), read(ROOT, 'deploy', 'monitoring', name));
});

it('the reference describes every value', () => {
  interface Schema {
    readonly properties?: Readonly<Record<string, Schema>>;
  }
  const namesOf = ({ properties = {} }: Schema): string[] =>
    Object.entries(properties).flatMap(([name, schema]) => {
      const below = ['issuerRef', 'updateStrategy'].includes(name) ? [] : namesOf(schema);
      return below.length === 0 ? [name] : below.map((rest) => `${name}.${rest}`);
    });
  const page = read(ROOT, 'docs', 'reference', 'chart.md');
  const names = namesOf(JSON.parse(read(CHART, 'values.schema.json')) as Schema);
  expect(names).toContain('tls.peer.autoTls');
  expect(names.filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});

describe('helm', { ...needs(needHelm()), timeout: 120_000 }, () => {
  it('finds nothing to criticize in the packed chart', async () => {
    const pack = [join(ROOT, 'scripts/package/main.mjs'), '--only=chart', `--out=${folder.path}`];
    await succeed(process.execPath, pack);
    const { version } = JSON.parse(read(ROOT, 'package.json')) as { version: string };
    const chart = join(folder.path, `kv-chart-${version}.tgz`);
    for (const variant of ['defaults', 'all-on-s3']) {
      expect(await textOf(helm('lint', '--strict', chart, valuesOf(variant)))).toContain(
        '0 chart(s) failed',
      );
    }
  });

  it('generates the plain manifest', async () => {
    expectFile(MANIFEST, await generateManifest());
  });

  it('gives the pods the same template at an install, at an upgrade and for any size', async () => {
    const only = '--show-only=templates/statefulset.yaml';
    const installed = await render(only);
    expect(installed).toContain('- --instance-id=$(POD_UID)\n');
    const upgraded = await render(only, '--is-upgrade', '--set=replicaCount=5');
    expect(upgraded).toBe(installed.replace('replicas: 3', 'replicas: 5'));
  });

  it.each([
    ['replicaCount=3', { type: 'RollingUpdate', rollingUpdate: { partition: 0 } }],
    [
      'updateStrategy.rollingUpdate.partition=2',
      { type: 'RollingUpdate', rollingUpdate: { partition: 2 } },
    ],
    ['updateStrategy.type=OnDelete', { type: 'OnDelete' }],
  ])('gives only a rolling update a partition, with %s', async (value, expected) => {
    const text = await render('--show-only=templates/statefulset.yaml', `--set=${value}`);
    expect(parse(text)).toHaveProperty('spec.updateStrategy', expected);
  });

  it('passes only flags that a member has, and writes large numbers in full', async () => {
    const text = await render('--show-only=templates/statefulset.yaml', valuesOf('all-on-volumes'));
    const flags = [...text.matchAll(/- "?(--[a-z-]+)/g)].map(([, flag = '']) => flag);
    const known = read(ROOT, 'docs', 'reference', 'etcd.md');
    expect(flags.filter((flag) => !known.includes(`| \`${flag}\``))).toEqual([]);
    expect(text).toContain('--initial-restore-at=12000000\n');
    expect(text).not.toContain('--initial-restore-bump-revision');
    expect(text).toContain(
      `--backup-recipient=${POST_QUANTUM_RECIPIENT},${POST_QUANTUM_RECIPIENT}\n`,
    );
  });

  it.each([0, 3_000_000_000])('passes an explicit bump of %i', async (bump) => {
    const text = await render(
      valuesOf('all-on-volumes'),
      `--set-json=restore.bumpRevision=${bump}`,
    );
    expect(text).toContain(`--initial-restore-bump-revision=${bump}\n`);
  });

  it("limits the alerts to the release's job, and links them to the manual", async () => {
    const text = await render('--show-only=templates/monitoring.yaml', valuesOf('all-on-s3'));
    expect(text).toContain('replacement: "north/shop-etcd"');
    expect(text).toContain('up{job="north/shop-etcd"} == 0');
    expect(text).not.toContain('.*etcd.*');
    expect(text).toContain('runbook_url: https://manual.example.test/docs/reference/alerts.md#');
  });

  it('renders a Job that can precede the first sync of Argo CD', async () => {
    const only = '--show-only=templates/prune-job.yaml';
    const text = await render(
      only,
      '--set=auth.enabled=true,auth.existingSecret=shop-etcd-root,tls.certManager.enabled=true',
    );
    expect(text).toContain('helm.sh/hook: pre-rollback,pre-upgrade\n');
    expect(text).toContain('- --if-resolves=shop-etcd-headless.north.svc.cluster.local,');
    expect(text).toMatch(/^( +)name: shop-etcd-root\n\1optional: true$/m);
    expect(text).toMatch(/^( +)secretName: "shop-etcd-client-tls"\n(\1.*\n)+\1optional: true$/m);
  });

  it('says which checks are off, and keeps Argo CD from pruning the backup', async () => {
    const text = await render('--set=backup.enabled=true,backup.unencrypted=true');
    expect(text).toMatch(/etcd\/checks-off: .*Not checked: changes of member URLs/);
    expect(text.match(/sync-options: 'Prune=false,Delete=false'/g)).toHaveLength(1);
  });

  it("lets the Job's pod opt out of a sidecar, and keeps the labels that the network policy selects", async () => {
    const text = await render(
      '--show-only=templates/prune-job.yaml',
      '--set-json=prunePodLabels={"sidecar.istio.io/inject":"false","app.kubernetes.io/name":"x"}',
      '--set-json=prunePodAnnotations={"linkerd.io/inject":"disabled"}',
    );
    expect(text).toMatch(
      /name: etcd-prune\n {8}sidecar.istio.io\/inject: "false"\n {6}annotations:\n {8}linkerd.io\/inject: disabled\n/,
    );
  });

  describe('the network policy', () => {
    const only = '--show-only=templates/network-policy.yaml';
    const podsWith = (matchLabels: object): object => ({ podSelector: { matchLabels } });
    const named = (name: string): object =>
      podsWith({
        'app.kubernetes.io/name': name,
        'app.kubernetes.io/instance': name === 'etcd' ? 'shop' : 'shop-etcd',
      });
    const clients = [named('etcd-prune'), podsWith({ 'shop-etcd-client': 'true' })];

    it('closes a new release to all but its members and the pods with its label', async () => {
      expect(parse(await render(only))).toHaveProperty('spec.ingress', [
        { ports: [{ port: 2379 }, { port: 2380 }], from: [named('etcd')] },
        { ports: [{ port: 2379 }], from: clients },
        { ports: [{ port: 2381 }], from: [{ namespaceSelector: {} }] },
      ]);
    });

    it('still admits the whole namespace where the operator has turned it on', async () => {
      const text = await render(only, '--set=networkPolicy.enabled=true');
      expect(parse(text)).toHaveProperty('spec.ingress.1.from', [...clients, { podSelector: {} }]);
    });

    it.each(['--is-upgrade', '--set=takeover.enabled=true', '--set=networkPolicy.enabled=false'])(
      'is left out with %s, and so is the Job that guards it',
      async (flag) => {
        expect(await render(flag)).not.toMatch(/kind: NetworkPolicy|shop-etcd-check/);
      },
    );

    it('does not reach an existing cluster through Argo CD unasked', async () => {
      interface Container {
        readonly command: readonly string[];
        readonly env: readonly {
          readonly name: string;
          readonly value?: string;
          readonly valueFrom?: { readonly configMapKeyRef: { readonly key: string } };
        }[];
      }
      type Data = Readonly<Record<string, string>>;
      const job = parse(await render('--show-only=templates/upgrade-check.yaml')) as {
        spec: { template: { spec: { containers: [Container] } } };
      };
      const [{ command, env }] = job.spec.template.spec.containers;
      const runAfter = (data: Data) => {
        const variables = env.map(
          ({ name, value, valueFrom }) =>
            [name, value ?? data[valueFrom?.configMapKeyRef.key ?? ''] ?? ''] as const,
        );
        return run(process.execPath, command.slice(1), { env: Object.fromEntries(variables) });
      };
      const dataOf = async (...args: readonly string[]): Promise<Data> =>
        (parse(await render('--show-only=templates/members.yaml', ...args)) as { data: Data }).data;
      expect(await runAfter({})).toMatchObject({ code: 0 });
      expect(await runAfter(await dataOf())).toMatchObject({ code: 0 });
      const { code, stderr } = await runAfter(await dataOf('--set=networkPolicy.enabled=false'));
      expect([code, stderr]).toEqual([
        1,
        expect.stringMatching(/^networkPolicy.enabled: .* lock out/),
      ]);
    });
  });

  it('gives the members the data directory that is mounted, whatever its characters', async () => {
    const mountPath = '/store #1: "$(POD_NAME)"';
    const value = `--set-json=persistence.mountPath=${JSON.stringify(mountPath)}`;
    const set: unknown = parse(await render('--show-only=templates/statefulset.yaml', value));
    const container = 'spec.template.spec.containers.0';
    expect(set).toHaveProperty(`${container}.volumeMounts.0.mountPath`, mountPath);
    // Kubernetes reads $$ as one dollar sign.
    expect(set).toHaveProperty(
      `${container}.command.2`,
      '--data-dir=/store #1: "$$(POD_NAME)"/data',
    );
  });

  it('opens no port for an empty list of the network policy', async () => {
    const closed = 'networkPolicy={"enabled":true,"clients":[],"scrapers":[]}';
    const text = await render('--show-only=templates/network-policy.yaml', `--set-json=${closed}`);
    expect(text).not.toContain('2381');
    expect(text.match(/from:\n +- podSelector:\n +matchLabels:/g)).toHaveLength(2);
  });

  it.each([
    ['replicaCount=0', 'replicaCount'],
    ['replicas=5', 'replicas'],
    ['persistence.size=10GB', 'persistence.size'],
    ['backup.enabled=true,backup.interval=often', 'backup.interval'],
    ['backup.enabled=true,backup.recipients={secret}', 'backup.recipients'],
    [`backup.enabled=true,backup.recipients={${RECIPIENT},${POST_QUANTUM_RECIPIENT}}`, '-pq=false'],
    ['backup.s3Url=s3://bucket', 'backup.enabled'],
    ['backup.enabled=true,backup.s3Url=s3://bucket,backup.existingClaim=a', 'backup.s3Url'],
    ['restore.enabled=true', 'restore.existingClaim'],
    [
      'restore.enabled=true,restore.existingClaim=old,auth.enabled=true',
      'auth.existingSecret: a restored',
    ],
    ['auth.enabled=true', 'auth.existingSecret: Helm cannot read the cluster'],
    ['backup.enabled=true', 'backup.unencrypted'],
    [
      `backup.enabled=true,backup.unencrypted=true,backup.recipients={${RECIPIENT}}`,
      'backup.unencrypted',
    ],
    ['auth.existingSecret=root', 'auth.enabled'],
    ['tls.client.enabled=true', 'tls.client.secretName'],
    ['tls.peer.secretName=peer', 'tls.peer.enabled'],
    ['compaction.mode=revision', 'compaction.retention'],
    ['recovery.survivor=shop-etcd-3', 'recovery.survivor'],
    ['extraFlags={--force-new-cluster}', 'extraFlags'],
  ])('refuses %s, and names %s', async (values, name) => {
    const { code, stdout, stderr } = await helm('template', 'shop', CHART, '--set', values);
    expect(code).not.toBe(0);
    // Some versions of helm write the path of a value with slashes.
    expect((stdout + stderr).replaceAll('/', '.')).toContain(name);
  });
});
