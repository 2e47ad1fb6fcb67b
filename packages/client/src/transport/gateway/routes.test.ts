/** Goal: the client knows every method that the member serves in its gateway, at a path that leads to that method. */
import type { MethodDescriptor } from '@kv/proto';
import { messageFields } from '@kv/proto/descriptors';
import { expect, test } from 'vitest';
import { addAdminRoutes } from './admin-routes.js';
import { ROUTES } from './routes.js';
import { fieldsOf } from './schema.js';

addAdminRoutes();

const shortName = (name: string): string => name.replace(/^[a-z0-9.]+\./, '');

test("the routes are the member's", async () => {
  // The member is not a dependency of the client, so its built files are loaded by their path.
  const member = new URL('../../../../member/dist/index.js', import.meta.url).href;
  const { GATEWAY_METHODS: served } = (await import(member)) as {
    readonly GATEWAY_METHODS: ReadonlyMap<string, MethodDescriptor>;
  };
  expect(new Set(ROUTES.keys())).toEqual(new Set([...served.values()].map(({ path }) => path)));
  for (const [path, route] of ROUTES) {
    const method = served.get(route.path);
    expect(method?.path).toBe(path);
    expect(route).toMatchObject({
      kind: method?.kind,
      request: shortName(method?.request.name ?? ''),
      response: shortName(method?.response.name ?? ''),
    });
  }
});

test('the compact schema has the fields of the descriptors', () => {
  for (const [message, fields] of Object.entries(messageFields)) {
    // Log entries never pass the gateway, and refer to types that neither table has.
    if (message === 'etcdserverpb.InternalRaftRequest') continue;
    expect(fieldsOf(shortName(message))).toEqual(
      fields.map(({ number, name, type, of = type, repeated = false }) => ({
        number,
        name,
        type,
        of: shortName(of),
        repeated,
      })),
    );
  }
});
