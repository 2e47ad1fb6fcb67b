/**
 * The work of a soak's rounds. Each round uses new names for its keys, leases, users, quotas and members, so that anything that is kept
 * for a name piles up. An activity removes what it creates, also after a failure, which would otherwise look like a leak.
 */
import { once } from 'node:events';
import { eventually, freePort, TestClient, type Cluster, type Member } from '@kv/harness';
import { seriesOf, sumOf } from './measures.js';
import { ROOT_USER } from './site.js';

export interface Round {
  readonly cluster: Cluster;
  readonly follower: Member;
  /** The member whose turn it is to serve the clients. */
  readonly member: Member;
  readonly name: string;
}

export interface Activity {
  readonly name: string;
  /** It runs in every nth round. Those above 1 are costly or must wait, and the short form leaves them out. */
  readonly every: number;
  readonly run: (round: Round) => Promise<unknown>;
}

const inTime = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(30_000) });
const times = <T>(count: number, work: (n: number) => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, (_, n) => work(n)));
const ALL_KEYS = { key: Buffer.from('/soak/'), rangeEnd: Buffer.from('/soak0') };

async function tokenOf({ client }: Member): Promise<string> {
  return (await client.call<{ token: string }>('Auth/Authenticate', ROOT_USER)).token;
}

/** Logs in, and returns a function that makes HTTP requests. */
async function httpOf(
  member: Member,
): Promise<
  (method: string, path: string, body?: object, more?: Record<string, string>) => Promise<string>
> {
  const authorization = await tokenOf(member);
  return async (method, path, body, more) => {
    const headers = { authorization, ...more };
    const response = await fetch(member.clientUrl + path, {
      method,
      headers,
      ...(body && { body: JSON.stringify(body) }),
      ...inTime(),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
    return text;
  };
}

/** Repeats a removal until the thing is gone. */
function remove(attempt: () => Promise<unknown>): Promise<unknown> {
  return eventually(() =>
    attempt().catch((error: unknown) => {
      if (!/not found|: 404 /.test(String(error))) throw error;
    }),
  );
}

async function keys({ member, follower, name }: Round): Promise<void> {
  using client = new TestClient(member.endpoint, member.credentials);
  await client.call('KV/DeleteRange', ALL_KEYS);
  const watches = await times(10, (n) => client.watch(`/soak/${name}/${n}`));
  try {
    await times(60, (n) => client.put(`/soak/${name}/${n}`, name.repeat(5 * n)));
    await client.call('KV/Txn', {
      success: [{ requestRange: ALL_KEYS }, { requestPut: { key: ALL_KEYS.key } }],
    });
    await follower.client.getAll('/soak/');
  } finally {
    for (const watch of watches) watch.cancel();
  }
}

async function leases({ member, name }: Round): Promise<void> {
  const http = await httpOf(member);
  await times(4, async (n) => {
    const { ID } = await member.client.call<{ ID: bigint }>('Lease/LeaseGrant', { TTL: 5 });
    await http('POST', '/v3/lease/keepalive', { ID: String(ID) });
    await http('POST', n < 2 ? '/v3/lock/lock' : '/v3/election/campaign', {
      name: btoa(`/lock/${name}/${n}`),
      lease: String(ID),
    });
    // The others expire.
    if (n % 2 === 0) await member.client.call('Lease/LeaseRevoke', { ID });
  });
}

async function web({ member, name }: Round): Promise<void> {
  const http = await httpOf(member);
  for (const key of [1, 1, 2, 3])
    await http('PUT', '/kv/soak', {}, { 'idempotency-key': `${name}-${key}` });
  for (const path of ['/kv/soak', '/console/', '/readyz']) await http('GET', path);
  const socket = new WebSocket(`wss://${member.endpoint}/v3/watch`, [
    'Bearer',
    await tokenOf(member),
  ]);
  try {
    await once(socket, 'open', inTime());
    socket.send(JSON.stringify({ create_request: { key: btoa(name) } }));
    await once(socket, 'message', inTime());
  } finally {
    socket.close();
  }
}

async function users({ member: { client }, name }: Round): Promise<void> {
  try {
    await client.call('Auth/UserAdd', { name, password: name });
    await client.call('Auth/Authenticate', { name, password: name });
  } finally {
    await remove(() => client.call('Auth/UserDelete', { name }));
  }
}

async function quotas({ member, name }: Round): Promise<void> {
  const prefix = btoa(`/soak/${name}/`);
  try {
    await (
      await httpOf(member)
    )('POST', '/v3/_kv/quota/set', { prefix, max_keys: 1000 });
    await member.client.put(`/soak/${name}/counted`, name);
  } finally {
    await remove(async () => (await httpOf(member))('POST', '/v3/_kv/quota/delete', { prefix }));
  }
}

async function membership({ member: { client } }: Round): Promise<void> {
  const url = `https://127.0.0.1:${await freePort()}`;
  const learners = async (): Promise<bigint[]> =>
    (await client.members()).filter(({ isLearner }) => isLearner).map(({ ID }) => ID);
  // The cluster refuses a new member for some seconds after its members have connected.
  await eventually(async () => (await learners())[0] ?? client.addMember(url, true), {
    intervalMs: 500,
  });
  await eventually(async () => {
    for (const id of await learners()) await client.removeMember(id);
  });
}

/** Cuts a member off until it has stepped aside, and has missed so much that it needs a snapshot. */
async function partition({ cluster, name }: Round): Promise<void> {
  const [leader, , victim] = cluster.three;
  cluster.network.isolate(victim);
  try {
    await eventually(
      async () => {
        if (sumOf(await seriesOf(victim), 'kv_server_stepped_aside') !== 1)
          throw new Error('the member has not stepped aside');
      },
      { intervalMs: 1000, timeoutMs: 20_000 },
    );
    await times(160, (n) => leader.client.put(`/soak/${name}/${n}`, name));
  } finally {
    cluster.network.heal();
    await eventually(() => victim.client.revision(), { intervalMs: 1000, timeoutMs: 120_000 });
  }
}

export const ACTIVITIES: readonly Activity[] = [
  ...[keys, leases, web, users, quotas, membership].map((run) => ({
    name: run.name,
    every: 1,
    run,
  })),
  {
    name: 'certificates',
    every: 1,
    run: ({ cluster, member }) => Promise.resolve(cluster.authority.issue(member.name)),
  },
  {
    name: 'leadership',
    every: 2,
    run: ({ cluster }) =>
      cluster.lead(cluster.member(1)).then(() => cluster.lead(cluster.member(0))),
  },
  {
    name: 'snapshot',
    every: 2,
    run: ({ cluster, member }) =>
      member.kvctl('--dial-timeout=30s', 'snapshot', 'save', cluster.path('snapshot.db')),
  },
  {
    name: 'defragment',
    every: 4,
    run: ({ member }) => member.client.call('Maintenance/Defragment'),
  },
  { name: 'partition', every: 7, run: partition },
];
