/**
 * Goal: the alerts and the dashboard in `deploy/monitoring` work. Method: `promtool` runs the tests of the rules and parses the dashboard's
 * queries, and a real cluster shows that the metrics which they use exist.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKeyPair } from '@kv/age';
import { fileURLToPath } from 'node:url';
import { execute, has } from '@kv/bench/command';
import { expect, it, onTestFinished } from 'vitest';
import { Cluster } from '../old/cluster-process.js';
import { temporaryDirectory } from '../old/daemon-process.js';
import { Node } from '../promotion/pair.js';

const root = fileURLToPath(new URL('../..', import.meta.url));
const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const alerts = read('deploy/monitoring/alerts.yaml');
const { panels } = JSON.parse(read('deploy/monitoring/dashboard.json')) as {
  panels: { targets: { expr: string }[] }[];
};
const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));

const hasPromtool = has('promtool');
if (!hasPromtool) process.stdout.write('deploy/monitoring is not run: there is no promtool\n');

function newDirectory(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

it('each alert has a section in the manual, a link to it, and tests', () => {
  const names = Array.from(alerts.matchAll(/alert: (\w+)/g), ([, name = '']) => name);
  expect(read('docs/reference/alerts.md').match(/(?<=^### ).*/gm)).toEqual(names);
  expect(alerts.match(/(?<=runbook_url: ).*/g)).toEqual(
    names.map((name) => `docs/reference/alerts.md#${name.toLowerCase()}`),
  );
  expect(read('deploy/monitoring/alerts.test.yaml').match(/(?<=- name: ).*/g)).toEqual(
    names.flatMap((name) => [`${name} is silent`, `${name} fires`]),
  );
});

it.skipIf(!hasPromtool)('the alerts fire when they should, and only then', async () => {
  const tests = join(root, 'deploy/monitoring/alerts.test.yaml');
  const { ok, text } = await execute('promtool', ['test', 'rules', tests]);
  expect(ok, text).toBe(true);
});

it.skipIf(!hasPromtool)("Prometheus takes the manual's configuration and the queries", async () => {
  const folder = newDirectory();
  const [, config = ''] = /<<'END'\n(.*?)END/s.exec(read('docs/guides/monitor.md')) ?? [];
  const rules = queries.map((query, n) => ({
    record: `query${n}`,
    expr: query.replaceAll('$__rate_interval', '1m'),
  }));
  writeFileSync(join(folder, 'prometheus.yml'), config);
  writeFileSync(join(folder, 'alerts.yaml'), JSON.stringify({ groups: [{ name: 'all', rules }] }));
  const { ok, text } = await execute('promtool', ['check', 'config', `${folder}/prometheus.yml`]);
  expect(ok, text).toBe(true);
  expect(text).toContain(`${rules.length} rules found`);
});

it('a cluster and its follower have every series that they use', async () => {
  const cluster = await Cluster.open(
    [],
    ['--quota-backend-bytes=1000000', `--backup-dir=${newDirectory()}`],
  );
  onTestFinished(() => cluster.close());
  const urls = cluster.members.map(({ clientUrl }) => clientUrl);
  const encrypted = [
    `--backup-dir=${newDirectory()}`,
    `--backup-recipient=${(await newKeyPair()).recipient}`,
  ];
  urls.push((await Node.start('follower', `--follow=${urls.join()}`, ...encrypted)).url);
  const fill = async (): Promise<string> =>
    (await fetch(`${urls[0] ?? ''}/kv/key`, { method: 'PUT', body: 'x'.repeat(500_000) })).text();
  await expect.poll(fill).toContain('database space exceeded');
  const quota = JSON.stringify({ prefix: btoa('/a/'), max_bytes: 1, max_keys: 1 });
  const setQuota = async (): Promise<boolean> =>
    (await fetch(`${urls[0] ?? ''}/v3/_kv/quota/set`, { method: 'POST', body: quota })).ok;
  await expect.poll(setQuota).toBe(true);
  const used = new Set([alerts, ...queries].join().match(/\b(etcd|kv|grpc|process)_\w+(?=\{)/g));
  const wanted = [
    ...Array.from(used, (name) => `\n${name}`),
    'alarm_type="NOSPACE"',
    // Prometheus sees an increase only if the counter was already exported, as zero, before the first failure.
    'kv_backup_failures_total{work="trial"} 0',
  ];
  const findMissing = async (): Promise<string[]> => {
    const pages = await Promise.all(
      urls.map(async (url) => (await fetch(`${url}/metrics`)).text()),
    );
    return wanted.filter((series) => !pages.join('').includes(series));
  };
  await expect.poll(findMissing, { interval: 250 }).toEqual([]);
});
