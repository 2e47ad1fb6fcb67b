/** The rows of `/kv/`, which etcd lacks. */
import { KEYS } from '../scenes.js';
import { callsOf, check, costOf, fillOwn, repeat } from '../stage.js';
import type { Facts, Row, SceneName, Stage } from '../stage.js';

interface Spec {
  readonly variant: string;
  readonly method: string;
  readonly scene: SceneName;
  /** The key and the query. */
  readonly path: (facts: Facts, n: number) => string;
  readonly headers?: Record<string, string>;
  readonly status: number;
  /** With this, there is one request, whose body must have that many keys. */
  readonly keys?: (facts: Facts) => number;
  readonly count?: number;
  readonly before?: (stage: Stage) => Promise<void>;
}

const sceneKey = ({ data }: Facts, n: number): string => KEYS + data.name(n);
const ownKey = ({ data, prefix }: Facts, n: number): string => prefix + data.name(n);
const all = ({ size }: Facts): number => size;
const half = ({ size }: Facts): number => size / 2;
const get = { method: 'GET', scene: 'reads', status: 200 } as const;
const put = { method: 'PUT', scene: 'writes', status: 204 } as const;

export const HTTP_KEY_SPECS: readonly Spec[] = [
  { ...get, variant: 'one key', path: sceneKey },
  { ...get, method: 'HEAD', variant: '', path: sceneKey },
  { ...get, variant: 'a prefix', path: () => `${KEYS}?prefix`, keys: all },
  { ...get, variant: 'limit', path: (f) => `${KEYS}?prefix&limit=${half(f)}`, keys: half },
  {
    ...get,
    variant: 'at an old revision',
    path: ({ oldRevision }) => `${KEYS}?prefix&revision=${oldRevision}`,
    keys: all,
  },
  {
    ...get,
    variant: 'a watch that catches up',
    path: ({ oldRevision }) => `${KEYS}?prefix&watch&revision=${oldRevision + 1n}`,
    keys: half,
  },
  { ...put, variant: 'one key', path: sceneKey },
  { ...put, variant: 'If-Match', path: sceneKey, headers: { 'if-match': '*' } },
  {
    ...put,
    variant: 'If-None-Match',
    path: ownKey,
    headers: { 'if-none-match': '*' },
    status: 201,
  },
  { ...put, variant: 'ttl', scene: 'leases', path: (f, n) => `${ownKey(f, n)}?ttl=3600` },
  { ...put, variant: 'lease', scene: 'leases', path: (f, n) => `${ownKey(f, n)}?lease=1` },
  {
    ...put,
    method: 'DELETE',
    variant: 'one key',
    before: (stage) => fillOwn(stage, callsOf(stage)),
    path: ownKey,
  },
  {
    ...put,
    method: 'DELETE',
    variant: 'a prefix',
    count: 1,
    before: (stage) => fillOwn(stage, half(stage)),
    path: ({ prefix }) => `${prefix}?prefix`,
    status: 200,
  },
];

/** Stops at the wanted number, because a watch does not end. */
async function countKeys(body: AsyncIterable<Uint8Array> | null, wanted: number): Promise<number> {
  const OPENING_BRACE = 0x7b;
  let count = 0;
  for await (const chunk of body ?? []) {
    for (let at = -1; (at = chunk.indexOf(OPENING_BRACE, at + 1)) >= 0;) count += 1;
    if (count >= wanted) break;
  }
  return count;
}

async function send(spec: Spec, stage: Stage, n: number): Promise<void> {
  const { method, headers = {}, keys } = spec;
  const body = method === 'PUT' ? stage.data.value(n).toString() : null;
  const url = `${stage.member.clientUrl}/kv/${spec.path(stage, n)}`;
  const response = await fetch(url, { method, headers, body });
  check(response.status === spec.status, `the status ${response.status}`);
  if (keys === undefined) await response.arrayBuffer();
  else check((await countKeys(response.body, keys(stage))) === keys(stage), 'the number of keys');
}

export const httpKeyRows: readonly Row[] = HTTP_KEY_SPECS.map((spec) => ({
  interface: '/kv/',
  subject: spec.method,
  variant: spec.variant,
  scene: spec.scene,
  isOursOnly: true,
  isAlone: false,
  run: async (stage) => {
    await spec.before?.(stage);
    const count = spec.count ?? (spec.keys ? 1 : callsOf(stage));
    return costOf(stage, stage.meter, () => repeat(count, (n) => send(spec, stage, n)));
  },
}));
