/** The plain manifest: how the chart generates it, and the scenario in which it replaces that of the last release. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '@kv/harness';
import { issuerIn, tlsSecret } from './certificates.js';
import { Cluster } from './cluster.js';
import type { Setting } from './release.js';
import { CHART, helm, textOf } from './rig/helm.js';
import type { Image } from './rig/images.js';
import { Writer } from './rig/writer.js';

export const MANIFEST: string = join(ROOT, 'deploy', 'kubernetes.yaml');

const INTRODUCTION = `# Runs a cluster of three members inside Kubernetes, with TLS and a continuous backup. It is generated from the Helm chart and
# kubernetes.values.yaml. For other settings or another size, use the chart: see docs/guides/helm.md. To store the state of Kubernetes
# itself, see docs/guides/kubernetes.md instead. Before you run \`kubectl apply -f kubernetes.yaml\`:
#
# - Push the image to a registry or import it on every node, and set \`image\` below to its name.
# - Create the Secret etcd-tls with the keys ca.crt, tls.crt and tls.key, for example with cert-manager. The certificate must allow both
#   server and client authentication, and be valid for etcd, etcd-0.etcd, etcd-1.etcd and etcd-2.etcd.
# - Give each client a certificate from the same CA. The peer port trusts that CA too, so keep clients away from it: add
#   --peer-cert-allowed-cn with the common name of the members' certificate.
# - Provide a volume for the backup that all members can write (ReadWriteMany), or use a bucket: --backup-dir=s3://bucket/prefix.
#   The backup is plain text unless you add --backup-recipient with a public key of age.
#
# The first start needs all three Pods. After it, members that have lost their volumes do not found the cluster again while another has the data.
`;

/** Renders the manifest without a namespace, so that kubectl chooses one. */
export async function generateManifest(): Promise<string> {
  const values = `--values=${join(ROOT, 'deploy', 'kubernetes.values.yaml')}`;
  const rendered = await textOf(helm('template', 'etcd', CHART, values, '--no-hooks'));
  const forHelm = /^(# Source: .*| {2}namespace: .*| {2}annotations: \{ helm\.sh.*|)\n/gm;
  return INTRODUCTION + rendered.replace(forHelm, '').replace(/^---\n/, '');
}

export interface Build {
  readonly manifest: string;
  readonly image: Image;
}

/** Runs the manifest of an earlier release on that release's image, and applies today's over it. */
export async function applyOverRelease(
  { rig, namespace }: Setting,
  released: Build,
  current: Image,
): Promise<void> {
  await rig.createNamespace(namespace, 'restricted');
  const issue = issuerIn(rig.folder);
  const hosts = ['localhost', 'etcd', 'etcd-0.etcd', 'etcd-1.etcd', 'etcd-2.etcd'];
  await rig.apply(namespace, tlsSecret('etcd-tls', issue('/CN=member', hosts)));
  const tls = { ...issue('/O=shop', ['writer']), servername: 'etcd' };
  await using cluster = new Cluster(rig, namespace, 'etcd', new Writer(rig, namespace, { tls }));
  const apply = async ({ manifest, image }: Build): Promise<void> => {
    // Until the version is raised, both manifests name the same image.
    rig.images.set(/image: "?([^"\s]+)/.exec(readFileSync(manifest, 'utf8'))?.[1] ?? '', image);
    await cluster.kubectl('apply', `--filename=${manifest}`);
    await cluster.check(3);
  };
  await apply(released);
  const members = await cluster.members();
  await apply({ manifest: MANIFEST, image: current });
  assert.deepEqual(await cluster.members(), members);
  await cluster.untilRepairable();
  await cluster.loseVolume(0);
  await cluster.check(3);
}
