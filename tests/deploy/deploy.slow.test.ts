/**
 * Goal: the files in `deploy/` are valid. Method: systemd, Docker Compose and the Kubernetes API server check them. A
 * test is skipped if its program is not installed.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BIN, Member, need, needs, ROOT, run, temporaryDirectory } from '@kv/harness';
import { KubeApiServer, needApiServer } from '@kv/harness/kubernetes';
import { expect, it } from 'vitest';
import { parse } from 'yaml';

const deploy = join(ROOT, 'deploy');

it('systemd takes the unit', needs(need.programs('systemd-analyze')), async () => {
  using directory = temporaryDirectory();
  const unit = join(directory.path, 'etcd.service');
  const text = readFileSync(join(deploy, 'etcd.service'), 'utf8');
  // systemd also checks that the executable exists.
  writeFileSync(unit, text.replace('/opt/kv/bin/etcd', join(BIN, 'etcd')));
  const { code, stdout, stderr } = await run('systemd-analyze', ['verify', '--man=no', unit]);
  const output = stdout + stderr;
  // The output may also complain about other units on this machine.
  expect(output.split('\n').filter((line) => line.includes('etcd.service'))).toEqual([]);
  expect(code, output).toBe(0);
});

it('the unit does not restart a removed member, which exits with 0 before it is ready', () => {
  expect(readFileSync(join(deploy, 'etcd.service'), 'utf8')).toMatch(
    /^RestartPreventExitStatus=0$/m,
  );
});

// Debian 12 still has version 1, which cannot print JSON.
const compose = await run('docker-compose', ['version', '--short']);
const hasCompose = compose.code === 0 && !compose.stdout.startsWith('1.');
const withCompose = needs(need.available('docker-compose 2 or newer', hasCompose));

it('Docker Compose takes its file', withCompose, async () => {
  const args = ['--file', join(deploy, 'compose.yaml'), 'config', '--format=json'];
  const { code, stdout, stderr } = await run('docker-compose', args);
  expect(code, stdout + stderr).toBe(0);
  // A warning would make the text invalid as JSON.
  const { services } = JSON.parse(stdout + stderr) as { services: Record<string, unknown> };
  expect(Object.keys(services)).toEqual(['m1', 'm2', 'm3']);
});

it('the Compose file publishes only the client ports, and only to this machine', () => {
  const { services } = parse(readFileSync(join(deploy, 'compose.yaml'), 'utf8')) as {
    services: Record<string, { ports: string[] }>;
  };
  const ports = Object.values(services).flatMap((service) => service.ports);
  expect(ports).toEqual(Array(3).fill(expect.stringMatching(/^127\.0\.0\.1:\d+:2379$/)));
});

it('Kubernetes takes its objects', { ...needs(needApiServer()), timeout: 300_000 }, async () => {
  await using member = await Member.start();
  const store = { endpoints: [member.clientUrl] };
  await using api = await KubeApiServer.start(member.path('.'), { store });
  const file = join(deploy, 'kubernetes.yaml');
  const how = ['--dry-run=server', '--validate=strict', '--output=name'];
  const { code, stdout, stderr } = await api.kubectl('create', ...how, `--filename=${file}`);
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toContain('statefulset.apps/etcd');
});
