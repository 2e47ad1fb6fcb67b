/** Another team's namespace, which keeps changing during the drill and must show no trace of a restore. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { deploy, type ControlPlane } from '@kv/harness/kubernetes';
import { list, type Item } from './shop.js';

/** Its name starts with that of the namespace that is restored, so a careless prefix would include it. */
const NAME = 'shop-2';
export const NEIGHBOUR: string = `/api/v1/namespaces/${NAME}`;
const MAPS = `${NEIGHBOUR}/configmaps`;
const CHANGE_INTERVAL_MS = 250;
const MAPS_KEPT = 5;

const versionsOf = (items: readonly Item[]): Map<string, string> =>
  new Map(items.map(({ metadata }) => [metadata.uid, metadata.resourceVersion]));

export class Neighbour {
  readonly #plane: ControlPlane;
  #count = 0;

  private constructor(plane: ControlPlane) {
    this.#plane = plane;
  }

  static async create(plane: ControlPlane): Promise<Neighbour> {
    await deploy(plane, { namespace: NAME, pods: 2, version: 1, deployments: 1 });
    await plane.until(
      'the CA is published',
      async () => (await plane.api.send(`${MAPS}/kube-root-ca.crt`)).status === 200,
    );
    return new Neighbour(plane);
  }

  /** Creates, updates and deletes ConfigMaps while `work` runs. Then checks that each object has the version of the last such write. */
  async during(work: () => Promise<void>): Promise<void> {
    const expected = await this.#versions();
    const stop = new AbortController();
    const changes = (async () => {
      while (!stop.signal.aborted) {
        await this.#change(expected);
        await delay(CHANGE_INTERVAL_MS);
      }
    })();
    await Promise.all([
      changes,
      work().finally(() => {
        stop.abort();
      }),
    ]);
    assert.deepEqual(await this.#versions(), expected, 'the other namespace is untouched');
  }

  async #versions(): Promise<Map<string, string>> {
    const resources = ['configmaps', 'secrets', 'services', 'pods'];
    const lists = await Promise.all(
      resources.map((resource) => list(this.#plane, `${NEIGHBOUR}/${resource}`)),
    );
    return versionsOf(lists.flat());
  }

  async #change(expected: Map<string, string>): Promise<void> {
    const count = this.#count++;
    for (const name of [`map-${count}`, 'counter']) {
      const body = {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name },
        data: { count: String(count) },
      };
      const request = {
        method: 'PATCH',
        contentType: 'application/apply-patch+yaml',
        body,
      } as const;
      const { metadata } = JSON.parse(
        await this.#persist(`${MAPS}/${name}?fieldManager=drill`, request),
      ) as Item;
      expected.set(metadata.uid, metadata.resourceVersion);
    }
    if (count < MAPS_KEPT) return;
    const path = `${MAPS}/map-${count - MAPS_KEPT}`;
    expected.delete((JSON.parse(await this.#persist(path, {})) as Item).metadata.uid);
    await this.#plane.until(`${path} is deleted`, async () =>
      [200, 404].includes((await this.#plane.api.send(path, { method: 'DELETE' })).status),
    );
  }

  /** Repeats a request that times out on a busy machine. */
  async #persist(...request: Parameters<ControlPlane['api']['call']>): Promise<string> {
    let text = '';
    await this.#plane.until(`${request[0]} responds`, async () => {
      text = await this.#plane.api.call(...request);
      return true;
    });
    return text;
  }
}
