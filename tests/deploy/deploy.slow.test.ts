/**
 * Goal: the files in `deploy/` are valid. Method: systemd, Docker Compose and the Kubernetes API server check them. A
 * test is skipped if its program is not installed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { execute, has } from '@kv/bench/command';
import { KubeApiServer } from '@kv/bench/control-plane';
import { freePorts } from '@kv/rpc/testing';
import { expect, it } from 'vitest';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const deploy = join(root, 'deploy');

/** Whether all these programs are installed. Prints a line about any that are missing. */
function canCheck(file: string, ...programs: readonly string[]): boolean {
  const missing = programs.filter((program) => !has(program));
  if (missing.length > 0) {
    process.stdout.write(`deploy/${file} skipped: no ${missing.join(', ')}\n`);
  }
  return missing.length === 0;
}

it.skipIf(!canCheck('etcd.service', 'systemd-analyze'))('systemd takes the unit', async () => {
  const directory = temporaryDirectory();
  const unit = join(directory.path, 'etcd.service');
  const text = readFileSync(join(deploy, 'etcd.service'), 'utf8');
  // systemd also checks that the executable exists.
  writeFileSync(unit, text.replace('/opt/kv/bin/etcd', join(root, 'bin', 'etcd')));
  const { ok, text: output } = await execute('systemd-analyze', ['verify', '--man=no', unit]);
  directory.remove();
  // The output may also complain about other units on this machine.
  expect(output.split('\n').filter((line) => line.includes('etcd.service'))).toEqual([]);
  expect(ok, output).toBe(true);
});

it.skipIf(!canCheck('compose.yaml', 'docker-compose'))(
  'Docker Compose takes its file',
  async () => {
    const args = ['--file', join(deploy, 'compose.yaml'), 'config', '--format=json'];
    const { ok, text } = await execute('docker-compose', args);
    expect(ok, text).toBe(true);
    const { services } = JSON.parse(text) as { services: Record<string, unknown> };
    expect(Object.keys(services)).toEqual(['m1', 'm2', 'm3']);
  },
);

it.skipIf(!canCheck('kubernetes.yaml', 'kube-apiserver', 'kubectl'))(
  'Kubernetes takes its objects',
  { timeout: 300_000 },
  async () => {
    await using stack = new AsyncDisposableStack();
    const directory = stack.adopt(temporaryDirectory(), (made) => {
      made.remove();
    });
    const daemon = new DaemonProcess({ args: memberArgs(join(directory.path, 'data')) });
    stack.defer(() => daemon.end());
    const endpoints = [`http://${await daemon.ready()}`];
    const api = await KubeApiServer.start(directory.path, {
      store: { endpoints },
      ports: freePorts,
    });
    stack.defer(() => api.end());
    const file = join(deploy, 'kubernetes.yaml');
    const how = ['--dry-run=server', '--validate=strict', '--output=name'];
    const { ok, text } = await api.kubectl('create', ...how, `--filename=${file}`);
    expect(ok, text).toBe(true);
    expect(text).toContain('statefulset.apps/etcd');
  },
);
