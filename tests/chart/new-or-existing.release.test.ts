/**
 * Goal: a new release with the production values gets `--gateway-cert-auth` and a network policy, and no upgrade gives them to an existing
 * cluster unasked. Method: helm and a real API server, which the chart's lookups read. No pod runs.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Member, needs } from '@kv/harness';
import { KubeApiServer, needApiServer } from '@kv/harness/kubernetes';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHART, helm, needHelm, textOf } from './rig/helm.js';

const PATIENT = 600_000;
const VARIABLE = 'ETCD_GATEWAY_CERT_AUTH';
/** The API server lacks the definitions of cert-manager. */
const OWN_TLS =
  '--set=tls.certManager.enabled=false,tls.client.enabled=true,tls.client.secretName=tls';
const productionOf = (chart: string): string[] => [
  chart,
  `--values=${join(chart, 'production.values.yaml')}`,
  OWN_TLS,
];
const PRODUCTION = productionOf(CHART);

describe(
  'a value that is ifNew',
  { ...needs(needApiServer(), needHelm()), timeout: PATIENT },
  () => {
    const stack = new AsyncDisposableStack();
    let api: KubeApiServer;
    /** A copy of the chart whose values lack the setting, as those of an earlier installation may. */
    let olderChart: string;

    const inCluster = (...args: readonly string[]): Promise<string> =>
      textOf(helm(...args, '--no-hooks', `--kubeconfig=${api.kubeconfigFile}`, '--namespace=shop'));

    async function isOnAfter(verb: string, release: string, ...args: string[]): Promise<boolean> {
      await inCluster(verb, release, ...args);
      const set = await api.call(`/apis/apps/v1/namespaces/shop/statefulsets/${release}-etcd`);
      return JSON.stringify(set).includes(VARIABLE);
    }

    /** Does what the StatefulSet's controller would. */
    async function createClaim(release: string): Promise<void> {
      const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '10Gi' } } };
      const body = { metadata: { name: `data-${release}-etcd-0` }, spec };
      await api.call('/api/v1/namespaces/shop/persistentvolumeclaims', { method: 'POST', body });
    }

    beforeAll(async () => {
      const member = stack.use(await Member.start());
      const store = { endpoints: [member.clientUrl] };
      api = stack.use(await KubeApiServer.start(member.path('.'), { store }));
      await api.call('/api/v1/namespaces', {
        method: 'POST',
        body: { metadata: { name: 'shop' } },
      });
      olderChart = member.path('chart');
      cpSync(CHART, olderChart, { recursive: true });
      for (const name of ['values.yaml', 'production.values.yaml']) {
        const file = join(olderChart, name);
        writeFileSync(file, readFileSync(file, 'utf8').replace(/^gatewayCertAuth:.*$/m, ''));
      }
    }, PATIENT);

    afterAll(() => stack.disposeAsync(), PATIENT);

    it('is on in a new cluster, and stays on through an upgrade and a reinstall', async () => {
      expect(await isOnAfter('install', 'new', ...PRODUCTION)).toBe(true);
      await createClaim('new');
      expect(await isOnAfter('upgrade', 'new', ...PRODUCTION)).toBe(true);
      await inCluster('uninstall', 'new');
      expect(await isOnAfter('install', 'new', ...PRODUCTION)).toBe(true);
      expect(await isOnAfter('upgrade', 'new', ...PRODUCTION, '--set=gatewayCertAuth=false')).toBe(
        false,
      );
    });

    it('stays off in an existing cluster until the operator asks for it', async () => {
      expect(await isOnAfter('install', 'old', ...productionOf(olderChart))).toBe(false);
      expect(await isOnAfter('upgrade', 'old', CHART, '--reuse-values')).toBe(false);
      expect(await isOnAfter('upgrade', 'old', CHART, '--reset-then-reuse-values')).toBe(false);
      expect(await isOnAfter('upgrade', 'old', ...PRODUCTION)).toBe(false);
      await createClaim('old');
      await inCluster('uninstall', 'old');
      expect(await isOnAfter('install', 'old', ...PRODUCTION)).toBe(false);
      expect(await isOnAfter('upgrade', 'old', ...PRODUCTION, '--set=gatewayCertAuth=true')).toBe(
        true,
      );
    });

    describe('the network policy', () => {
      const hasPolicy = async (release: string): Promise<boolean> =>
        (
          await api.send(
            `/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/${release}-etcd`,
          )
        ).status === 200;
      const auth = '--set=auth.enabled=true';

      it('closes a new release, which keeps it and its password through an upgrade and a reinstall', async () => {
        const secret = async (): Promise<unknown> =>
          (
            JSON.parse(await api.call('/api/v1/namespaces/shop/secrets/closed-etcd-root')) as {
              data: unknown;
            }
          ).data;
        expect(await inCluster('install', 'closed', CHART, auth)).toContain(
          'closed-etcd-client=true',
        );
        const password = await secret();
        await createClaim('closed');
        await inCluster('upgrade', 'closed', CHART, auth);
        expect(await hasPolicy('closed')).toBe(true);
        await inCluster('uninstall', 'closed');
        await inCluster('install', 'closed', CHART, auth);
        expect([await hasPolicy('closed'), await secret()]).toEqual([true, password]);
      });

      it.each([
        ['kept-open', false],
        ['kept-closed', true],
      ])(
        'and the gateway stay as they were in %s, when a restore replaces the volumes',
        async (name, isOn) => {
          const before = isOn ? [] : ['--set=networkPolicy.enabled=false,gatewayCertAuth=false'];
          await inCluster('install', name, ...PRODUCTION, ...before);
          await inCluster('uninstall', name);
          const restore = '--set=restore.enabled=true,restore.s3Url=s3://bucket';
          expect(await isOnAfter('install', name, ...PRODUCTION, restore)).toBe(isOn);
          expect(await hasPolicy(name)).toBe(isOn);
        },
      );

      it('leaves an existing release open, and says so', async () => {
        await inCluster('install', 'open', CHART, auth, '--set=networkPolicy.enabled=false');
        expect(await inCluster('upgrade', 'open', CHART, auth)).toContain(
          'the peer port gives all data',
        );
        expect(await hasPolicy('open')).toBe(false);
        await createClaim('open');
        await inCluster('uninstall', 'open');
        await inCluster('install', 'open', CHART, auth);
        expect(await hasPolicy('open')).toBe(false);
      });
    });

    it('stays off if Helm cannot see the cluster, and is never a flag, at which an older image would exit', async () => {
      const render = (...args: string[]): Promise<string> =>
        textOf(helm('template', 'shop', ...PRODUCTION, '--set=auth.existingSecret=root', ...args));
      expect(await render()).not.toContain(VARIABLE);
      const asked = await render('--set=gatewayCertAuth=true');
      expect(asked).toContain(VARIABLE);
      expect(asked).not.toContain('--gateway-cert-auth');
    });
  },
);
