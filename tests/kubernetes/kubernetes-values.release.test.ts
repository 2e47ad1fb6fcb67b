/**
 * Goal: `@kv/ctl/kubernetes` reads and edits values exactly as Kubernetes does. Method: the real API server stores objects of over 40 kinds in
 * a member. Each stored value must decode to the JSON that the API server returns, and the API server must read edited values.
 */
import { join } from 'node:path';
import { Member, needs } from '@kv/harness';
import { KubeApiServer, needApiServer } from '@kv/harness/kubernetes';
import { Client, prefix } from '@kv/client';
import { decode, fieldAt, parseJson, removeField, setField } from '@kv/ctl/kubernetes';
import type { Json, JsonObject } from '@kv/ctl/kubernetes';
import { describe, expect, it, vi } from 'vitest';

const WAIT = { timeout: 120_000, interval: 500 };

const bytesOf = (array: Uint8Array): string => Buffer.from(array).toString('latin1');
const uidOf = (object: Json | undefined): Json | undefined => fieldAt(object, ['metadata', 'uid']);

describe('the values of Kubernetes', needs(needApiServer()), () => {
  it('are decoded to the JSON of the API server, which also reads edited ones', async () => {
    await using member = await Member.start();
    const url = member.clientUrl;
    const limits = { timeoutMs: 60_000, dialTimeoutMs: 60_000 };
    await using client = await Client.open({ endpoints: [url], ...limits });
    await using server = await KubeApiServer.start(member.path('.'), {
      store: { endpoints: [url] },
      // Without a controller manager there is no default account for a pod.
      apiServerFlags: ['--disable-admission-plugins=ServiceAccount'],
    });
    const kubectl = async (...args: string[]): Promise<string> => {
      const { code, stdout, stderr } = await server.kubectl(...args);
      expect(code, stdout + stderr).toBe(0);
      return stdout;
    };
    const get = async (...args: string[]): Promise<Json> =>
      parseJson(await kubectl('get', ...args, '-o=json', '--show-managed-fields'));
    // A Service can be created only once the allocator of addresses is ready, which this one shows.
    await vi.waitFor(() => kubectl('get', 'service', 'kubernetes'), WAIT);
    const manifest = join(import.meta.dirname, 'kubernetes-values.yaml');
    await kubectl('create', '--validate=false', '-f', manifest);

    const resources = (await kubectl('api-resources', '--verbs=watch', '-o=name')).split(/\s+/);
    const wanted = resources.filter((name) => name !== '' && name !== 'events.events.k8s.io');
    const served = fieldAt(await get(wanted.join(), '-A'), ['items']) as JsonObject[];
    const kinds = new Set<Json | undefined>();
    for (const { key, value, modRevision } of (await client.kv.get(prefix('/registry/'))).kvs) {
      const object = decode(bytesOf(value))?.object;
      expect(object, bytesOf(key)).toBeDefined();
      const theirs = served.find((each) => uidOf(each) === uidOf(object));
      // The API server goes on changing its own objects, and serves a few in another version than it stores.
      const resourceVersion = String(modRevision);
      if (fieldAt(theirs, ['metadata', 'resourceVersion']) !== resourceVersion) continue;
      if (theirs?.['apiVersion'] !== object?.apiVersion) continue;
      const metadata = { ...(object?.['metadata'] as JsonObject), resourceVersion };
      // The API server stores a new claim without a phase, and adds this default when it reads.
      const defaults = object?.kind === 'PersistentVolumeClaim' && { status: { phase: 'Pending' } };
      expect.soft({ ...object, metadata, ...defaults }, bytesOf(key)).toEqual(theirs);
      kinds.add(object?.kind);
    }
    expect(kinds.size).toBeGreaterThanOrEqual(43);

    for (const [resource, key, path, json] of [
      ['pod', 'pods/default', ['metadata', 'deletionTimestamp'], '2030-01-31T12:00:00Z'],
      ['pod', 'pods/default', ['metadata', 'deletionTimestamp'], undefined],
      ['pvc', 'persistentvolumeclaims/default', ['metadata', 'finalizers'], ['example.test/a']],
      ['service', 'services/specs/default', ['spec', 'ports', 0, 'nodePort'], undefined],
      ['service', 'services/specs/default', ['spec', 'clusterIP'], '10.0.0.99'],
      ['pv', 'persistentvolumes', ['spec', 'claimRef'], { name: 'b', uid: 'new' }],
    ] as const) {
      const old = bytesOf((await client.kv.find(`/registry/${key}/a`))?.value ?? Buffer.of());
      const value = json === undefined ? removeField(old, path) : setField(old, path, json);
      expect(value).not.toBe(old);
      await client.kv.put(`/registry/${key}/a`, Buffer.from(value, 'latin1'));
      expect(fieldAt(await get(resource, 'a'), path), path.join('.')).toEqual(json);
    }
  }, 600_000);
});
