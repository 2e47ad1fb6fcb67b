/**
 * Goal: Kubernetes can store its objects in our members, even while their leader is killed. Method: the real API server
 * runs on three members that require client certificates. kubectl creates, lists, watches, patches and deletes 2,000
 * objects, and the leader is killed and restarted during each change. A command that fails in the outage is repeated,
 * as a controller would.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Cluster, needs } from '@kv/harness';
import {
  KubeApiServer,
  kubernetesProgram,
  needApiServer,
  storeAccessOf,
} from '@kv/harness/kubernetes';
import { describe, expect, it, vi } from 'vitest';

const OBJECTS = 2_000;
const TEST_MS_MAX = 20 * 60_000;
const STEP_MS_MAX = 5 * 60_000;

/** Starts members that require client certificates. Peer traffic uses automatically generated certificates. */
async function startMembers(cluster: Cluster): Promise<void> {
  for (const member of cluster.members) {
    member.tls = { ...member.tls, peer: undefined };
    member.args = ['--peer-auto-tls'];
  }
  await cluster.start();
}

/** Kills the leader, and restarts it once another member has been elected. */
async function replaceLeader(cluster: Cluster): Promise<void> {
  const leader = await cluster.leader();
  await leader.kill();
  await cluster.leader();
  await leader.start();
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

describe('kube-apiserver on three members with TLS', () => {
  it(
    'creates, lists, watches, patches and deletes 2,000 objects while leaders are killed',
    { ...needs(needApiServer()), timeout: TEST_MS_MAX },
    async () => {
      await using stack = new AsyncDisposableStack();
      const cluster = stack.use(await Cluster.create({ tls: 'mutual' }));
      await startMembers(cluster);
      const store = storeAccessOf(cluster, 'kubernetes');
      const api = stack.use(await KubeApiServer.start(cluster.path(), { store }));
      const select = ['configmaps', '--selector=made=here'];
      const watch = spawn(kubernetesProgram('kubectl'), [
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
        await Promise.all([api.kubectl(...args), replaceLeader(cluster)]);
        await vi.waitFor(
          async () => {
            const listed = await api.kubectl('get', 'configmaps', `-l${selector}`, '--output=name');
            const names = listed.stdout.split('\n').filter((line) => line.startsWith('configmap/'));
            if (listed.code === 0 && names.length === count) return;
            const { stdout, stderr } = await api.kubectl(...args);
            throw new Error(
              `${names.length.toString()} objects, then ${(stdout + stderr).slice(-500)}`,
            );
          },
          { timeout: STEP_MS_MAX, interval: 200 },
        );
      };
      const file = cluster.path('objects.json');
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
