/**
 * Checks that an incomplete or inconsistent service declaration does not compile. The package's `types` script does the
 * checking: it fails if a line that is marked as an expected error compiles.
 */
import { healthService, kvService, watchService } from '@kv/proto';
import type { StreamHandler, UnaryHandler } from '@kv/rpc';
import { expect, it } from 'vitest';
import { declareService } from './declare-service.js';

const unary: UnaryHandler = () => undefined;
const stream: StreamHandler = () => undefined;
const create = (): undefined => undefined;

const handler = (): UnaryHandler => unary;
const access = 'valid';
const admission = 'voters';
const work = 'write';
const audit = { record: 'refusals', subjects: 'none' } as const;
const routes = ['/v3/kv/put'] as const;
const put = { handler, access, admission, work, audit, routes } as const;
const watch = { ...put, handler: (): StreamHandler => stream } as const;

it('binds each method of a complete declaration according to its kind', () => {
  const { bind } = declareService({
    methods: healthService,
    create,
    rpcs: { check: put, list: put, watch },
  });
  const { name, rpcs } = bind(undefined);
  expect(name).toBe('grpc.health.v1.Health');
  expect(rpcs.map(({ descriptor, method }) => [descriptor.name, method])).toEqual([
    ['Check', { type: 'unary', handler: unary }],
    ['List', { type: 'unary', handler: unary }],
    ['Watch', { type: 'stream', requestStream: false, handler: stream }],
  ]);
});

/** Never called: only the compiler reads it. */
export function declarationsThatDoNotCompile(): void {
  const service = { methods: { put: kvService.put }, create };
  declareService({ ...service, rpcs: { put } });

  // @ts-expect-error The method `list` is missing.
  declareService({ methods: healthService, create, rpcs: { check: put, watch } });
  // @ts-expect-error The service has no method `get`.
  declareService({ ...service, rpcs: { put, get: put } });
  // @ts-expect-error The handler is missing.
  declareService({ ...service, rpcs: { put: { access, admission, work, audit, routes } } });
  // @ts-expect-error The access rule is missing.
  declareService({ ...service, rpcs: { put: { handler, admission, work, audit, routes } } });
  // @ts-expect-error The admission is missing.
  declareService({ ...service, rpcs: { put: { handler, access, work, audit, routes } } });
  // @ts-expect-error The kind of work is missing.
  declareService({ ...service, rpcs: { put: { handler, access, admission, audit, routes } } });
  // @ts-expect-error The audit rule is missing.
  declareService({ ...service, rpcs: { put: { handler, access, admission, work, routes } } });
  // @ts-expect-error The audit rule does not say which keys and names a record lists.
  declareService({ ...service, rpcs: { put: { ...put, audit: { record: 'all' } } } });
  // @ts-expect-error The routes are missing.
  declareService({ ...service, rpcs: { put: { handler, access, admission, work, audit } } });
  // @ts-expect-error The gateway serves only paths below /v3/.
  declareService({ ...service, rpcs: { put: { ...put, routes: ['/put'] } } });
  // @ts-expect-error A unary method needs a unary handler.
  declareService({ ...service, rpcs: { put: watch } });

  const recordsAll = { ...watch, audit: { record: 'all', subjects: 'none' } } as const;
  declareService({ methods: watchService, create, rpcs: { watch } });
  // @ts-expect-error A bidirectional stream can record only refusals.
  declareService({ methods: watchService, create, rpcs: { watch: recordsAll } });
}
