/** Gets the container runtime from Debian's packages. They are only unpacked, because an installation would start containerd on this machine. */
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { succeed } from '@kv/harness';
import { privateApt } from '../../../scripts/package/debian.mjs';
import { GATEWAY } from '../rig/network.js';

const PACKAGES = ['containerd', 'runc', 'containernetworking-plugins', 'catatonit'];
const PAUSE_IMAGE = 'localhost/pause:1';

/** The usual image for the first process of a pod cannot be pulled. `catatonit -P` does the same, and needs no libraries. */
async function writePauseImage(folder: string): Promise<void> {
  const cwd = join(folder, 'pause');
  cpSync(join(folder, 'usr/bin/catatonit'), join(cwd, 'catatonit'), { dereference: true });
  await succeed('tar', ['-cf', 'layer.tar', 'catatonit'], { cwd });
  const layer = createHash('sha256').update(readFileSync(join(cwd, 'layer.tar')));
  const config = {
    os: 'linux',
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    config: { Entrypoint: ['/catatonit', '-P'] },
    rootfs: { type: 'layers', diff_ids: [`sha256:${layer.digest('hex')}`] },
  };
  const manifest = [{ Config: 'config.json', RepoTags: [PAUSE_IMAGE], Layers: ['layer.tar'] }];
  writeFileSync(join(cwd, 'config.json'), JSON.stringify(config));
  writeFileSync(join(cwd, 'manifest.json'), JSON.stringify(manifest));
  await succeed('tar', ['-cf', '../pause.tar', 'manifest.json', 'config.json', 'layer.tar'], {
    cwd,
  });
}

/** Fills `folder` with the programs in `usr/bin`, the image `pause.tar`, and the configuration `containerd.toml`. */
export async function unpackRuntime(folder: string): Promise<void> {
  const { apt, debs } = privateApt(join(folder, 'apt'), process.arch);
  apt('download', ...PACKAGES);
  for (const name of readdirSync(debs)) await succeed('dpkg-deb', ['-x', join(debs, name), folder]);
  await writePauseImage(folder);

  // Pods join the rig's bridge, and get no route beyond it.
  const ipam = { type: 'host-local', subnet: '10.244.0.0/16', gateway: GATEWAY };
  const plugins = [{ type: 'bridge', bridge: 'pods', ipam }];
  mkdirSync(join(folder, 'cni'));
  writeFileSync(
    join(folder, 'cni/pods.conflist'),
    JSON.stringify({ cniVersion: '1.0.0', name: 'pods', plugins }),
  );
  const path = (name: string): string => JSON.stringify(join(folder, name));
  const settings = [
    'version = 2',
    // This plugin would try to load a module into the kernel.
    'disabled_plugins = ["io.containerd.snapshotter.v1.aufs"]',
    '[plugins."io.containerd.grpc.v1.cri"]',
    `sandbox_image = "${PAUSE_IMAGE}"`,
    // No pod is protected from the OOM killer at the cost of the machine's other processes.
    'restrict_oom_score_adj = true',
    'disable_apparmor = true',
    `cni = { bin_dir = ${path('usr/lib/cni')}, conf_dir = ${path('cni')} }`,
  ];
  writeFileSync(join(folder, 'containerd.toml'), settings.join('\n'));
}
