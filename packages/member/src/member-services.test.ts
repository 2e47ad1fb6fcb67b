/** Checks the properties of the RPC declarations that their types cannot express. */
import { methodsByPath } from '@kv/proto';
import { expect, it } from 'vitest';
import { DECLARED_RPCS, GATEWAY_METHODS, WAITING_METHODS } from './member-services.js';

it("declares each of etcd's methods exactly once", () => {
  const paths = DECLARED_RPCS.map(({ descriptor }) => descriptor.path);
  const ofEtcd = paths.filter((path) => !path.startsWith('/kv.admin.v1.'));
  expect(ofEtcd.sort()).toEqual([...methodsByPath.keys()].sort());
});

it('gives no gateway path to two methods', () => {
  const paths = DECLARED_RPCS.flatMap(({ routes }) => routes);
  expect(paths.filter((path, at) => paths.indexOf(path) !== at)).toEqual([]);
  expect(paths).toEqual([...GATEWAY_METHODS.keys()]);
});

it('reserves the gateway paths below /v3/_kv/ for our own methods', () => {
  const misplaced = [...GATEWAY_METHODS].filter(
    ([path, { service }]) => path.startsWith('/v3/_kv/') !== service.startsWith('kv.admin.v1.'),
  );
  expect(misplaced).toEqual([]);
});

it('lists Lock and Campaign as the methods that wait for other calls', () => {
  expect(WAITING_METHODS).toEqual(['/v3lockpb.Lock/Lock', '/v3electionpb.Election/Campaign']);
});
