/**
 * Goal: the reference lists every metric that a member or a proxy can export. Method: scrape a real member, with its optional features
 * turned on, and a proxy in front of it. With `KV_UPDATE_DOCS=1` the test rewrites the page.
 */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKeyPair } from '@kv/age';
import { Authority, DaemonProcess, freePort, Member, ROOT } from '@kv/harness';
import { expect, it } from 'vitest';
import { checkPart, code, prose, section, table } from '../../scripts/test/reference-page.mjs';
import { testFolder } from '../support/per-test.js';
import { familiesOf, familiesOfEtcd } from './metric-families.js';

const env = {
  NODE_OPTIONS: `--import=${new URL('show-all-metrics.mjs', import.meta.url).href}`,
  KV_BUNDLE: 'off',
};

/** The metrics that prom-client collects. Which of them have samples depends on timing, so a test of `@kv/server` lists them. */
const OF_NODE = /^(nodejs_|process_(?!network_|virtual_memory_max))/;

const COLUMNS = ['Metric', 'Type', 'Labels', 'Description'];

/** A metric belongs to the first group whose pattern matches its name. */
const GROUPS: readonly (readonly [string, RegExp])[] = [
  ['Metrics that etcd does not have', /^kv_/],
  ['Server and Raft', /^etcd_(server|cluster)_/],
  ['Store and disk', /^etcd_(mvcc|disk|snap)_/],
  ['Network and gRPC', /^(etcd_network|grpc)_/],
  ['Debugging', /^etcd_debugging_/],
  ['Other metrics', /^/],
];

/** Returns the table row of each metric, by name. */
async function scrape(url: string): Promise<ReadonlyMap<string, readonly string[]>> {
  const text = await (await fetch(url)).text();
  const own = [...familiesOf([text])].filter(([name]) => !OF_NODE.test(name));
  return new Map(
    own.map(([name, { type, labels }]) => {
      const help = new RegExp(`^# HELP ${name} (.*)$`, 'm').exec(text)?.[1] ?? '';
      return [name, [code(name), type, labels.map(code).join(', '), prose(help)]];
    }),
  );
}

/** Returns the metric names that the source spells out, to find those that only an option which this test lacks would register. */
function namesInSource(): readonly string[] {
  return globSync('{packages,apps}/*/src/**/*.ts', { cwd: ROOT })
    .filter((path) => !/\.test\.ts$|\/testing\//.test(path))
    .flatMap(
      (path) =>
        readFileSync(join(ROOT, path), 'utf8').match(
          /(?<=')(etcd|kv|grpc_server)_[a-z]+_\w+(?=')/g,
        ) ?? [],
    );
}

it('lists the metrics of a member and of a proxy', { timeout: 200_000 }, async () => {
  const options = [
    '--metrics=extensive',
    '--revision-times=10s',
    `--backup-dir=${testFolder()}/backup`,
    `--backup-recipient=${(await newKeyPair()).recipient}`,
  ];
  await using member = await Member.start({
    args: options,
    env,
    tls: { peer: new Authority(testFolder()).issue('m') },
  });
  const address = member.endpoint;
  // The metrics of a quota exist once it has been counted.
  const quota = { prefix: btoa('/a/'), max_bytes: 1, max_keys: 1, max_bytes_per_second: 1 };
  await fetch(`http://${address}/v3/_kv/quota/set`, {
    method: 'POST',
    body: JSON.stringify(quota),
  });
  await member.process.line('counted the keys of a quota');
  const port = await freePort();
  const flags = [
    `--listen-addr=127.0.0.1:${port}`,
    `--endpoints=${address}`,
    '--advertise-client-url=',
  ];
  await using proxy = new DaemonProcess({ args: ['grpc-proxy', 'start', ...flags], env });
  await proxy.line('started gRPC proxy');
  await using follower = await Member.start({
    clusterArgs: [],
    args: [`--follow=${member.clientUrl}`, '--storage-engine=sqlite'],
    env,
  });
  const ofFollower = [...(await scrape(`${follower.clientUrl}/metrics`))];
  const ofMember = new Map([
    ...(await scrape(`http://${address}/metrics`)),
    ...ofFollower.filter(([name]) => name.startsWith('kv_follow_')),
  ]);
  const ofProxy = await scrape(`http://127.0.0.1:${port}/proxy/metrics`);

  expect(namesInSource().filter((name) => !ofMember.has(name) && !ofProxy.has(name))).toEqual([]);
  const sections = GROUPS.map((group) => {
    const found = [...ofMember].filter(
      ([name]) => GROUPS.find(([, pattern]) => pattern.test(name)) === group,
    );
    return section(
      group[0],
      COLUMNS,
      found.map(([, row]) => row),
    );
  });
  checkPart('metrics', 'member', sections.join(''));
  checkPart('metrics', 'proxy', `\n${table(COLUMNS, [...ofProxy.values()])}`);
});

it('lists the metrics of etcd that are absent here', () => {
  const byReason = new Map<string, string[]>();
  for (const [name, { absent }] of Object.entries(familiesOfEtcd)) {
    if (absent !== undefined) byReason.set(absent, [...(byReason.get(absent) ?? []), code(name)]);
  }
  const rows = Array.from(byReason, ([reason, names]) => [names.join('<br>'), prose(reason)]);
  checkPart('metrics', 'absent', `\n${table(['Metrics', 'Reason'], rows)}`);
});
