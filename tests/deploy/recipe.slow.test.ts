/** Goal: the manual, `kvutl cluster init` and the chart have one recipe. Method: compare the flags of each with the definition. The benchmark has such a test of its own. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseEnv } from 'node:util';
import { argumentOf, recipeSettings, variableOf } from '@kv/base/recipe';
import { KVUTL, needs, ROOT, succeed, temporaryDirectory } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { CHART, helm, needHelm, textOf } from '../chart/rig/helm.js';
import { RECIPIENT } from '../chart/variants.js';

const TARGET = 's3://bucket/shop';

it('the reference has every setting with its reason, and no other', () => {
  const page = readFileSync(join(ROOT, 'docs/reference/recipe.md'), 'utf8').replaceAll('`', '');
  const rows = [...page.matchAll(/^\| (.+?) +\| (--\w\S*) +\| (.+?) +\|$/gm)];
  const settings = recipeSettings({
    certFile: 'member.crt',
    keyFile: 'member.key',
    caFile: 'ca.crt',
    backup: { target: 'TARGET', recipient: 'KEY' },
  });
  expect(rows.map((row) => row.slice(1))).toEqual(
    settings.map((each) => [each.part, argumentOf(each), each.reason]),
  );
});

it('kvutl cluster init gives every member the recipe', async () => {
  using directory = temporaryDirectory();
  const folder = join(directory.path, 'cluster');
  const members = [1, 2, 3].map((n) => `m${n}=127.0.0.${n}`);
  await succeed(KVUTL, ['cluster', 'init', folder, ...members, `--backup=${TARGET}`]);
  const recipient = /age1\w+/.exec(readFileSync(join(folder, 'backup.key'), 'utf8'))?.[0] ?? '';
  const settings = recipeSettings({
    certFile: '/etc/etcd/member.crt',
    keyFile: '/etc/etcd/member.key',
    caFile: '/etc/etcd/ca.crt',
    backup: { target: TARGET, recipient },
  });
  for (const name of ['m1', 'm2', 'm3']) {
    expect({ ...parseEnv(readFileSync(join(folder, name, 'etcd.env'), 'utf8')) }).toMatchObject(
      Object.fromEntries(settings.map((each) => [variableOf(each), each.value])),
    );
  }
});

describe("the chart's production values", needs(needHelm()), () => {
  async function flagsWith(values: string): Promise<readonly string[]> {
    const file = `--values=${join(CHART, 'production.values.yaml')}`;
    const only = '--show-only=templates/statefulset.yaml';
    const text = await textOf(
      helm('template', 'etcd', CHART, file, only, `--set=auth.existingSecret=root,${values}`),
    );
    const flags = text.match(/(?<=- "?)--[^"\n]+/g) ?? [];
    return text.includes('ETCD_GATEWAY_CERT_AUTH') ? [...flags, '--gateway-cert-auth'] : flags;
  }

  it('give the members the recipe', async () => {
    // Without a cluster, Helm cannot see that this is a new one. tests/chart/new-or-existing.release.test.ts has a cluster.
    const flags = await flagsWith(
      `gatewayCertAuth=true,backup.enabled=true,backup.s3Url=${TARGET},backup.recipients={${RECIPIENT}}`,
    );
    const settings = recipeSettings({
      certFile: 'tls.crt',
      keyFile: 'tls.key',
      caFile: 'ca.crt',
      memberCommonName: 'etcd-peer',
      rootPasswordFile: '/auth/password',
      backup: { target: TARGET, recipient: RECIPIENT },
    });
    expect(flags.join()).not.toContain('strict-founding');
    // The chart has a certificate for each port, and leaves strict founding to the daemon's default.
    expect([...flags, '--strict-founding'].map((flag) => flag.replace(/\/tls\/\w+\//, ''))).toEqual(
      expect.arrayContaining(settings.map(argumentOf)),
    );
  });

  it('keep the features during the recovery of a quorum', async () => {
    expect(await flagsWith('recovery.survivor=etcd-0')).toContain('--revision-times=10s');
  });
});
