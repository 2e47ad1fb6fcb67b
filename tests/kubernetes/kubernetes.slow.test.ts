/**
 * Goal: Kubernetes can store its objects in our members, even while their leader is killed. Method: the real API server
 * runs on three members that require client certificates. kubectl creates, lists, watches, patches and deletes 2,000
 * objects, and the leader is killed and restarted during each change. A command that fails in the outage is repeated,
 * as a controller would. This takes minutes, so it needs `KV_KUBERNETES=1`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { has } from '@kv/bench/command';
import { KubeApiServer } from '@kv/bench/control-plane';
import { freePorts } from '@kv/rpc/testing';
import { describe, expect, it, vi } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import type { CertificateFiles } from '../old/certificates.js';
import { TestClient } from '../old/client.js';
import { DaemonProcess, temporaryDirectory } from '../old/daemon-process.js';

const OBJECTS = 2_000;
const TEST_MS_MAX = 20 * 60_000;
const STEP_MS_MAX = 5 * 60_000;
const wanted = process.env['KV_KUBERNETES'] === '1';
const present = has('kube-apiserver') && has('kubectl');
if (wanted && !present) process.stdout.write('kubernetes skipped: no kube-apiserver or kubectl\n');

interface Member {
  readonly url: string;
  readonly args: readonly string[];
  readonly client: TestClient;
  process: DaemonProcess;
}

/** Starts members that require client certificates. Peer traffic uses automatically generated certificates. */
async function startMembers(
  directory: string,
  files: CertificateFiles,
): Promise<readonly Member[]> {
  const ports = await freePorts(9);
  const url = (at: number): string => `https://127.0.0.1:${(ports[at] ?? 0).toString()}`;
  return ['a', 'b', 'c'].map((name, at) => {
    const plain = `http://127.0.0.1:${(ports[at + 6] ?? 0).toString()}`;
    const args = [
      `--name=${name}`,
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${url(at)},${plain}`,
      `--advertise-client-urls=${url(at)}`,
      `--listen-peer-urls=${url(at + 3)}`,
      `--initial-advertise-peer-urls=${url(at + 3)}`,
      `--initial-cluster=a=${url(3)},b=${url(4)},c=${url(5)}`,
      '--peer-auto-tls',
      `--cert-file=${files.certFile}`,
      `--key-file=${files.keyFile}`,
      `--trusted-ca-file=${files.authorityFile}`,
      '--client-cert-auth',
    ];
    const client = new TestClient(plain.slice('http://'.length));
    return { url: url(at), args, client, process: new DaemonProcess({ args }) };
  });
}

async function leaderOf(members: readonly Member[]): Promise<Member> {
  return vi.waitFor(
    async () => {
      for (const member of members) {
        if (await member.client.leads().catch(() => false)) return member;
      }
      throw new Error('nobody leads');
    },
    { timeout: 60_000, interval: 100 },
  );
}

/** Kills the leader, and restarts it once another member has been elected. */
async function replaceLeader(members: readonly Member[]): Promise<void> {
  const leader = await leaderOf(members);
  leader.process.kill('SIGKILL');
  await leader.process.exit;
  await leaderOf(members.filter((member) => member !== leader));
  leader.process = new DaemonProcess({ args: leader.args });
  await leader.process.ready();
}

const objects = {
  apiVersion: 'v1',
  kind: 'List',
  items: Array.from({ length: OBJECTS }, (_, at) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: `object-${at.toString()}`, labels: { made: 'here' } },
    data: { at: at.toString() },
  })),
};

describe.skipIf(!wanted || !present)('kube-apiserver on three members with TLS', () => {
  it(
    'creates, lists, watches, patches and deletes 2,000 objects while leaders are killed',
    { timeout: TEST_MS_MAX },
    async () => {
      await using stack = new AsyncDisposableStack();
      const directory = stack.adopt(temporaryDirectory(), (made) => {
        made.remove();
      });
      const { server, clients } = writeCertificatesOf(directory.path, ['kubernetes']);
      const client = clients.get('kubernetes');
      if (client === undefined) throw new Error('no certificate for the client');
      const members = await startMembers(directory.path, server);
      for (const member of members) {
        stack.defer(async () => {
          member.client.close();
          await member.process.end();
        });
      }
      const endpoints = members.map(({ url }) => url);
      const api = await KubeApiServer.start(directory.path, {
        store: { endpoints, tls: { authorityFile: server.authorityFile, ...client } },
        ports: freePorts,
      });
      stack.defer(() => api.end());
      const select = ['configmaps', '--selector=made=here'];
      const watch = spawn('kubectl', [
        ...api.access,
        ...['get', ...select, '--watch', '--output-watch-events'],
        '--output=jsonpath={.type} {.object.metadata.name} {.object.metadata.labels.patched}{"\\n"}',
      ]);
      stack.defer(async () => {
        const closed = once(watch, 'close');
        watch.kill();
        await closed;
      });
      const seen = new Set<string>();
      createInterface({ input: watch.stdout }).on('line', (line) => seen.add(line.trim()));
      const watched = (type: string, last = ''): number =>
        [...seen].filter((line) => line.startsWith(type) && line.endsWith(last)).length;
      /**
       * Runs a kubectl command while the leader is replaced, and repeats it until the objects have the expected state.
       */
      const change = async (
        args: readonly string[],
        selector: string,
        count: number,
      ): Promise<void> => {
        await Promise.all([api.kubectl(...args), replaceLeader(members)]);
        await vi.waitFor(
          async () => {
            const listed = await api.kubectl('get', 'configmaps', `-l${selector}`, '--output=name');
            const names = listed.text.split('\n').filter((line) => line.startsWith('configmap/'));
            if (listed.ok && names.length === count) return;
            const { text } = await api.kubectl(...args);
            throw new Error(`${names.length.toString()} objects, then ${text.slice(-500)}`);
          },
          { timeout: STEP_MS_MAX, interval: 200 },
        );
      };
      const file = join(directory.path, 'objects.json');
      writeFileSync(file, JSON.stringify(objects));
      await change(['create', `--filename=${file}`], 'made=here', OBJECTS);
      await change(['label', ...select, 'patched=yes', '--overwrite'], 'patched=yes', OBJECTS);
      await vi.waitFor(
        () => {
          expect(watched('ADDED')).toBe(OBJECTS);
          expect(watched('MODIFIED', 'yes')).toBe(OBJECTS);
        },
        { timeout: STEP_MS_MAX, interval: 200 },
      );
      await change(['delete', ...select, '--wait=false'], 'made=here', 0);
      await vi.waitFor(
        () => {
          expect(watched('DELETED')).toBe(OBJECTS);
        },
        { timeout: STEP_MS_MAX, interval: 200 },
      );
    },
  );
});
