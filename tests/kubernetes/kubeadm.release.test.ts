/**
 * Goal: the stacked example of `docs/guides/kubeadm.md` gives a member with the production recipe, less its stated exceptions. Method: the real kubeadm makes
 * the certificates and the static Pod in a root folder of its own, and the Pod's command runs with its mounts mapped into that folder.
 */
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { recipeSettings, variableOf } from '@kv/base/recipe';
import { DaemonProcess, freePorts, KVCTL, need, needs, run, temporaryDirectory } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { parse } from 'yaml';

const SETTINGS = { timeout: 300_000 };
/** kubeadm refuses a loopback address. This one is reserved for documentation, and nothing connects to it. */
const NODE_ADDRESS = '192.0.2.1';
const RECIPIENT = 'age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p';
/** docs/reference/recipe.md gives the reason for each. */
const EXCEPTIONS = [
  'auto-compaction-retention',
  'gateway-cert-auth',
  'initial-root-without-password',
  'peer-cert-allowed-cn',
  'step-aside',
  'strict-founding',
];
const guide = readFileSync(join(import.meta.dirname, '../../docs/guides/kubeadm.md'), 'utf8');

interface StaticPod {
  readonly spec: {
    readonly containers: readonly [
      {
        readonly image: string;
        readonly command: readonly string[];
        readonly env: readonly { name: string; value: string }[];
        readonly volumeMounts: readonly { name: string; mountPath: string }[];
        readonly startupProbe: { httpGet: { path: string } };
      },
    ];
    readonly volumes: readonly { name: string; hostPath: { path: string } }[];
  };
}

const fileInGuide = (name: string): string =>
  guide.split(`cat >${name} <<'EOF'\n`)[1]?.split('EOF\n')[0] ?? '';

async function generate(root: string): Promise<StaticPod> {
  for (const folder of ['etc/kubernetes/patches', 'mnt/etcd-backup']) {
    mkdirSync(join(root, folder), { recursive: true });
  }
  const patch = 'etcd+strategic.yaml';
  writeFileSync(
    join(root, 'etc/kubernetes/patches', patch),
    fileInGuide(patch).replace('age1...', RECIPIENT),
  );
  // Without these, kubeadm would look for a container runtime, and ask the internet for the newest version.
  const node = `localAPIEndpoint: { advertiseAddress: ${NODE_ADDRESS} }\nnodeRegistration: { name: node1, criSocket: 'unix:///none' }`;
  const config = fileInGuide('kubeadm-stacked.yaml').replace('---', `${node}\n---`);
  writeFileSync(join(root, 'config.yaml'), `${config}kubernetesVersion: v1.34.0\n`);
  const certificates = ['ca', 'server', 'peer', 'healthcheck-client'];
  for (const phase of [
    ...certificates.map((name) => ['certs', `etcd-${name}`]),
    ['etcd', 'local'],
  ]) {
    const args = ['init', 'phase', ...phase, `--rootfs=${root}`, '--config=/config.yaml'];
    const { code, stdout, stderr } = await run('kubeadm', args);
    expect(code, stdout + stderr).toBe(0);
  }
  return parse(readFileSync(join(root, 'etc/kubernetes/manifests/etcd.yaml'), 'utf8')) as StaticPod;
}

it(
  "runs kubeadm's static Pod with the production recipe",
  { ...needs(need.programs('kubeadm'), need.root()), ...SETTINGS },
  async () => {
    using directory = temporaryDirectory();
    const root = directory.path;
    const { containers, volumes } = (await generate(root)).spec;
    const [{ image, command, env, volumeMounts, startupProbe }] = containers;
    expect(image).toMatch(/^localhost\/etcd:3\.7\./);
    expect(startupProbe.httpGet.path).toBe('/livez');
    const files = { certFile: '', keyFile: '', caFile: '' };
    const given = [...command, ...env.map(({ name, value }) => `${name}=${value}`)];
    const lacking = recipeSettings({
      ...files,
      backup: { target: '/backup', recipient: RECIPIENT },
    }).filter((setting) =>
      [`--${setting.flag}`, variableOf(setting)].every(
        (name) => !given.some((each) => each.startsWith(`${name}=${setting.value}`)),
      ),
    );
    expect(lacking.map(({ flag }) => flag).sort()).toEqual(EXCEPTIONS);
    const onNode = (path: string): string => {
      const mount = volumeMounts.find(({ mountPath }) => path.startsWith(mountPath));
      const volume = volumes.find(({ name }) => name === mount?.name);
      if (mount === undefined || volume === undefined) throw new Error(`${path} is not mounted`);
      return join(root, volume.hostPath.path, path.slice(mount.mountPath.length));
    };
    const ports = await freePorts(3);
    const args = command.slice(1).map((flag) =>
      flag
        .replace(/(?<==)\/.*/, onNode)
        .replace(`,https://${NODE_ADDRESS}:2379`, '')
        .replaceAll(NODE_ADDRESS, '127.0.0.1')
        .replace(/(?<=:)23(79|80|81)$/, (port) => String(ports[Number(port) - 2379])),
    );
    const variables = Object.fromEntries(
      env.map(({ name, value }) => [name, value.replace(/^\/.*/, onNode)]),
    );
    await using daemon = new DaemonProcess({ args, env: variables });
    const pki = onNode('/etc/kubernetes/pki/etcd');
    const kvctl = [
      ...[`--endpoints=https://${await daemon.ready()}`, `--cacert=${pki}/ca.crt`],
      ...[`--cert=${pki}/healthcheck-client.crt`, `--key=${pki}/healthcheck-client.key`],
    ];
    await vi.waitFor(
      async () => {
        const { stdout } = await run(KVCTL, [...kvctl, 'feature', 'list']);
        expect(stdout).toMatch(/^compression, enabled/m);
        const backup = readdirSync(join(root, 'mnt/etcd-backup'), { recursive: true });
        expect(backup).toContainEqual(expect.stringMatching(/\.db\.age$/));
      },
      { ...SETTINGS, interval: 500 },
    );
  },
);
