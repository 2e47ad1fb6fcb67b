/**
 * Goal: Kubernetes accepts what the chart renders for each option. Method: a real API server validates the objects strictly, the custom ones
 * against the definitions of their projects, and admits their pods to a namespace that enforces the restricted pod security standard.
 */
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Member, need, needs, ROOT } from '@kv/harness';
import { needApiServer, KubeApiServer } from '@kv/harness/kubernetes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHART, helm, needHelm, textOf } from './rig/helm.js';
import { VARIANTS } from './variants.js';

const DEFINITIONS = join(ROOT, '.toolchain', 'definitions');
const withDefinitions = needs(
  need.available(
    'a definition of cert-manager or the Prometheus operator',
    existsSync(DEFINITIONS) && readdirSync(DEFINITIONS).length === 4,
  ),
);
const PATIENT = 600_000;

interface Workload {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec: { readonly template: { metadata: object; spec: { volumes?: object[] } } };
}

describe('the objects', { ...needs(needApiServer(), needHelm()), timeout: PATIENT }, () => {
  const stack = new AsyncDisposableStack();
  let folder: string;
  let api: KubeApiServer;
  const documents: string[] = [];
  const isCustom = (text: string): boolean => /^apiVersion: (cert-manager|monitoring)/m.test(text);

  function create(texts: readonly string[]): Promise<string> {
    const file = join(folder, 'objects.yaml');
    writeFileSync(file, texts.join('---\n'));
    const how = ['--dry-run=server', '--validate=strict', '--output=jsonpath={@}{"\\n"}'];
    return textOf(api.kubectl('create', ...how, `--filename=${file}`));
  }

  function podOf({ kind, metadata: { name }, spec: { template } }: Workload): string {
    const data = { name: 'data', persistentVolumeClaim: { claimName: 'data' } };
    const volumes = [...(template.spec.volumes ?? []), ...(kind === 'Job' ? [] : [data])];
    const metadata = { ...template.metadata, name, namespace: 'shop' };
    const spec = { ...template.spec, volumes };
    return `# A pod\n${JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata, spec })}\n`;
  }

  async function podsOf(texts: readonly string[]): Promise<readonly string[]> {
    const lines = (await create(texts)).split('\n').filter((line) => line.startsWith('{'));
    return lines
      .map((line) => JSON.parse(line) as Workload)
      .filter(({ kind }) => kind === 'StatefulSet' || kind === 'Job')
      .map(podOf);
  }

  async function render(release: string, values: object): Promise<readonly string[]> {
    const file = join(folder, 'values.json');
    writeFileSync(file, JSON.stringify(values));
    const text = await textOf(helm('template', release, CHART, '-n', 'shop', '-f', file));
    return text.split(/^---\n/m).filter((document) => /^kind:/m.test(document));
  }

  beforeAll(async () => {
    const member = stack.use(await Member.start());
    folder = member.path('.');
    api = stack.use(
      await KubeApiServer.start(folder, { store: { endpoints: [member.clientUrl] } }),
    );
    const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
    const body = { metadata: { name: 'shop', labels } };
    await api.call('/api/v1/namespaces', { method: 'POST', body });
    for (const [release, values] of Object.entries(VARIANTS)) {
      documents.push(...(await render(release, values)));
    }
  }, PATIENT);

  afterAll(() => stack.disposeAsync(), PATIENT);

  it('are valid, and the pods of the members and of the Job meet the restricted standard', async () => {
    const pods = await podsOf(documents.filter((text) => !isCustom(text)));
    // A release that leaves the network policy to the default has a second Job.
    const byDefault = Object.values(VARIANTS).filter((values) => !('networkPolicy' in values));
    expect(pods).toHaveLength(2 * Object.keys(VARIANTS).length + byDefault.length);
    expect((await create(pods)).match(/"kind":"Pod"/g)).toHaveLength(pods.length);
  });

  it('would be refused if they did not meet it', async () => {
    const asRoot = { podSecurityContext: { runAsNonRoot: false, runAsUser: 0 } };
    const pods = await podsOf(await render('root', asRoot));
    await expect(create(pods)).rejects.toThrow('violates PodSecurity "restricted');
  });

  it.each([
    ['replicaCount=0', 'replicaCount'],
    ['tls.client.enabled=true', 'tls.client.secretName'],
  ])('are not installed with %s', async (values, name) => {
    const access = [`--kubeconfig=${api.kubeconfigFile}`, '--namespace=shop'];
    const install = helm('install', 'wrong', CHART, ...access, '--set', values);
    await expect(textOf(install)).rejects.toThrow(name);
    const { status } = await api.send('/apis/apps/v1/namespaces/shop/statefulsets/wrong-etcd');
    expect(status).toBe(404);
  });

  it('match the definitions of the custom resources', withDefinitions, async () => {
    await textOf(api.kubectl('create', `--filename=${DEFINITIONS}`));
    const established = ['--for=condition=Established', '--timeout=10m'];
    await textOf(api.kubectl('wait', ...established, `--filename=${DEFINITIONS}`));
    const custom = documents.filter(isCustom);
    const kinds = ['Certificate', 'Issuer', 'PrometheusRule', 'ServiceMonitor'];
    // Discovery lists a new kind a moment after it is established, and kubectl needs it there.
    const served = (): Promise<string> => textOf(api.kubectl('api-resources'));
    for (const kind of kinds)
      await expect.poll(served, { timeout: PATIENT }).toContain(` ${kind}\n`);
    const created = await create(custom);
    for (const kind of kinds) expect(created).toContain(`"kind":"${kind}"`);
    const misspelt = custom.map((text) => text.replace('relabelings:', 'relabellings:'));
    await expect(create(misspelt)).rejects.toThrow('unknown field');
  });
});
