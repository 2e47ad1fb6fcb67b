/**
 * Goal: the alerts and the dashboard in `deploy/monitoring` work. Method: `promtool` runs the tests of the rules and parses the dashboard's
 * queries, and a real cluster shows that the metrics which they use exist.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKeyPair } from '@kv/age';
import { Authority, Cluster, Member, need, needs, ROOT, run } from '@kv/harness';
import { expect, it } from 'vitest';
import { closeAfterTest, testFolder } from '../support/per-test.js';

const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const alerts = read('deploy/monitoring/alerts.yaml');
const { panels } = JSON.parse(read('deploy/monitoring/dashboard.json')) as {
  panels: { targets: { expr: string }[] }[];
};
const queries = panels.flatMap(({ targets }) => targets.map(({ expr }) => expr));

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

it(
  'the alerts fire when they should, and only then',
  needs(need.programs('promtool')),
  async () => {
    const tests = join(ROOT, 'deploy/monitoring/alerts.test.yaml');
    const { code, stdout, stderr } = await run('promtool', ['test', 'rules', tests]);
    expect(code, stdout + stderr).toBe(0);
  },
);

it(
  "Prometheus takes the manual's configuration and the queries",
  needs(need.programs('promtool')),
  async () => {
    const folder = testFolder();
    const [, config = ''] = /<<'END'\n(.*?)END/s.exec(read('docs/guides/monitor.md')) ?? [];
    const rules = queries.map((query, n) => ({
      record: `query${n}`,
      expr: query.replaceAll('$__rate_interval', '1m'),
    }));
    writeFileSync(join(folder, 'prometheus.yml'), config);
    writeFileSync(
      join(folder, 'alerts.yaml'),
      JSON.stringify({ groups: [{ name: 'all', rules }] }),
    );
    const { code, stdout, stderr } = await run('promtool', [
      'check',
      'config',
      `${folder}/prometheus.yml`,
    ]);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout + stderr).toContain(`${rules.length} rules found`);
  },
);

it('a cluster and its follower have every series that they use', async () => {
  const args = ['--quota-backend-bytes=1000000', `--backup-dir=${testFolder()}`];
  const { clientUrls } = closeAfterTest(await Cluster.start({ args }));
  const encrypted = [
    `--backup-dir=${testFolder()}`,
    `--backup-recipient=${(await newKeyPair()).recipient}`,
  ];
  const follower = closeAfterTest(
    await Member.create({
      name: 'follower',
      clusterArgs: [],
      tls: { peer: new Authority(testFolder()).issue('follower') },
    }),
  );
  await follower.start(`--follow=${clientUrls.join()}`, ...encrypted);
  const urls = [...clientUrls, follower.clientUrl];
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
