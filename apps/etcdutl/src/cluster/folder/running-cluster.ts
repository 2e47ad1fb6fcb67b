/** Sends the requests of the folder's commands to the members. */
import { setTimeout as sleep } from 'node:timers/promises';
import { causesOf, errorOf, retry } from '@kv/base';
import { systemCode } from '@kv/base/files';
import {
  Client,
  KvError,
  prefix,
  wireTransport,
  type ClientOptions,
  type KvErrorCode,
  type Permission,
} from '@kv/client';
import { clusterService, MemberListRequest } from '@kv/proto/cluster';
import { maintenanceService } from '@kv/proto/maintenance';
import { obstacleOf } from '@kv/rpc/port';
import { connectVerified } from '@kv/rpc/tls';
import { failure, Hint } from '../../utility.js';
import { hostOf } from '../model/addresses.js';
import type { Account, Connection, RunningCluster, View } from './ports.js';
import { responseOf } from './sight.js';

const REQUEST_MS = 10_000;
const PROBE_MS = 5000;
/** A cluster refuses a change of its members until they have been connected for five seconds. */
const PATIENCE_MS = 30_000;
const RETRY_MS = 500;

const hasCode = (error: unknown, codes: readonly KvErrorCode[]): boolean =>
  error instanceof KvError && codes.some((code) => code === error.code || code === error.reason);

/** Whether the server has closed the connection, during the request or before it could be sent. */
const isHangUp = (error: unknown): boolean =>
  causesOf(error)
    .flatMap((at) =>
      at instanceof KvError
        ? (at.unconnected ?? []).map(({ obstacle }) => obstacle)
        : [obstacleOf(at)],
    )
    .some((obstacle) => obstacle === 'closedByServer' || obstacle === 'reset');

const ignoring =
  (code: KvErrorCode) =>
  (error: unknown): void => {
    if (!hasCode(error, [code])) throw error;
  };

/** A request to one endpoint is meant for that member, even if it has stepped aside. It is then the only way to learn its revision. */
const openClient = (
  options: Connection & Pick<ClientOptions, 'timeoutMs' | 'auth'>,
): Promise<Client> =>
  Client.open({
    ...options,
    transport: {
      channel: (endpoint, settings) =>
        wireTransport.channel(endpoint, {
          ...settings,
          isOperator: options.endpoints.length === 1,
        }),
    },
  });

/** An adopted cluster may not take root's certificate as a login. Root's password then comes from the variables of kvctl. */
export async function asLoggedIn<T>(
  connection: Connection,
  timeoutMs: number,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const attempt = async (auth?: { user: string; password: string }): Promise<T> => {
    await using client = await openClient({ ...connection, timeoutMs, ...(auth && { auth }) });
    return await work(client);
  };
  return attempt().catch((error: unknown) => {
    const [user = '', ...rest] = (process.env['ETCDCTL_USER'] ?? '').split(':');
    if (!hasCode(error, ['userEmpty']) || user === '') throw error;
    return attempt({ user, password: process.env['ETCDCTL_PASSWORD'] ?? rest.join(':') });
  });
}

/** `work` must be safe to repeat. */
function withClient<T>(
  connection: Connection,
  task: string,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  return retry(
    () => asLoggedIn(connection, REQUEST_MS, work),
    (error) => {
      const isUnknown = error instanceof KvError && error.outcome === 'unknown';
      const mayPass =
        isUnknown || hasCode(error, ['unhealthy', 'notSupportedForLearner', 'authOldRevision']);
      if (mayPass && performance.now() < deadlineMs) return sleep(RETRY_MS);
      if (hasCode(error, ['roleNotFound']))
        throw failure('--role names a role that does not exist');
      if (hasCode(error, ['userEmpty'])) {
        throw failure(
          `cannot ${task}: this cluster takes no certificate as a login`,
          new Hint('set ETCDCTL_USER=root and ETCDCTL_PASSWORD, and repeat the command.'),
        );
      }
      const hint = hasCode(error, ['certificateExpired', 'clientCertificateRefused'])
        ? 'if the certificates have expired, first run `kvutl cluster renew`.'
        : hasCode(error, ['unhealthy'])
          ? 'the cluster changes its members only while enough of the others are connected. `kvutl cluster status` shows which are not. It is safe to repeat this command.'
          : 'a majority of the members must be running, and `kvctl doctor` says what is wrong. It is safe to repeat this command.';
      throw failure(`cannot ${task}: ${errorOf(error).message}`, new Hint(hint));
    },
  );
}

class NoResponse extends Error {}

interface Handshake {
  /** Whether some process has accepted the connection. */
  readonly isConnected: boolean;
  readonly error?: Error;
  readonly serial?: string | undefined;
}

/** A member completes a TLS handshake even while it waits for its cluster. */
function shakeHands(
  { endpoints: [text = ''], tls }: Connection,
  timeoutMs: number = PROBE_MS,
): Promise<Handshake> {
  const url = new URL(text);
  const socket = connectVerified({ ...tls, host: hostOf(url), port: Number(url.port || 443) });
  let isConnected = false;
  return new Promise<Handshake>((resolve) => {
    socket.setTimeout(timeoutMs, () => socket.destroy(new NoResponse('no response')));
    socket.once('connect', () => (isConnected = true));
    socket.on('error', (error: Error) => {
      resolve({ isConnected, error });
    });
    socket.once('secureConnect', () => {
      resolve({ isConnected, serial: socket.getPeerX509Certificate()?.serialNumber.toLowerCase() });
    });
  }).finally(() => socket.destroy());
}

function describePermission({ keys, access }: Permission): string {
  const show = (bytes: string | Uint8Array): string =>
    JSON.stringify(Buffer.from(bytes).toString());
  if (typeof keys === 'string' || keys instanceof Uint8Array) return `${access} on ${show(keys)}`;
  if ('prefix' in keys) return `${access} on the prefix ${show(keys.prefix)}`;
  if ('all' in keys) return `${access} on all keys`;
  return `${access} from ${show(keys.from)}${keys.end === undefined ? '' : ` to ${show(keys.end)}`}`;
}

async function accountOf({ auth }: Client, name: string): Promise<Account> {
  const [users, roles] = await Promise.all([auth.users.list(), auth.roles.list()]);
  const permissions = roles.includes(name) ? await auth.roles.get(name) : undefined;
  return {
    exists: users.includes(name),
    isAuthOn: (await auth.status()).isEnabled,
    roleGrants: permissions?.map(describePermission),
  };
}

async function viewOf({ raw }: Client, linearizable: boolean): Promise<View> {
  const { header, members } = await raw.call(
    clusterService.memberList,
    MemberListRequest.create({ linearizable }),
  );
  const status = await raw.call(maintenanceService.status, {}).catch(() => undefined);
  return {
    revision: Number(status?.header?.revision ?? 0n),
    etcdId: (header?.clusterId ?? 0n).toString(16),
    members: members.map(({ ID, name, peerURLs, clientURLs, isLearner }) => ({
      id: ID,
      name,
      peerUrls: peerURLs,
      clientUrls: clientURLs,
      isLearner,
    })),
  };
}

/** For the checks of commands that must also work offline. */
async function askOnce<T>(
  connection: Connection,
  ask: (client: Client) => Promise<T>,
): Promise<T | undefined> {
  try {
    // The client would keep trying a closed port until its timeout.
    if (connection.endpoints.length === 1 && (await shakeHands(connection)).error !== undefined)
      return undefined;
    return await asLoggedIn(connection, PROBE_MS, ask);
  } catch {
    return undefined;
  }
}

export const runningCluster: RunningCluster = {
  async probe(connection) {
    const { error: obstacle, isConnected } = await shakeHands(connection);
    if (systemCode(obstacle) === 'ECONNREFUSED')
      return { outcome: 'silent', reason: 'connection refused' };
    try {
      await using client = await openClient({ ...connection, timeoutMs: PROBE_MS });
      await client.maintenance.status();
      return { outcome: 'serves' };
    } catch (error) {
      if (hasCode(error, ['userEmpty', 'userNotFound', 'permissionDenied']))
        return { outcome: 'serves' };
      const reason = errorOf(error).message;
      // Our members cannot send the TLS alert for a refused certificate. They close the connection after the handshake.
      const isRefused =
        hasCode(error, [
          'clientCertificateRefused',
          'certificateUntrusted',
          'certificateExpired',
        ]) ||
        (obstacle === undefined && isHangUp(error));
      if (isRefused) return { outcome: 'refused', reason };
      if (obstacle === undefined) return { outcome: 'waits', reason };
      // Any other failure of TLS also comes from a process that runs.
      return { outcome: isConnected ? 'refused' : 'silent', reason };
    }
  },
  async sight(connection, timeoutMs) {
    const { error, isConnected } = await shakeHands(connection, timeoutMs);
    if (systemCode(error) === 'ECONNREFUSED')
      return { state: 'closed', reason: 'connection refused' };
    if (error !== undefined) {
      const isRefused = isConnected && !(error instanceof NoResponse);
      return { state: isRefused ? 'refused' : 'silent', reason: error.message };
    }
    return asLoggedIn(connection, timeoutMs, (client) =>
      responseOf(client, connection, timeoutMs),
    ).catch((cause: unknown) => ({ state: 'waits', reason: errorOf(cause).message }) as const);
  },
  presentedSerial: async (connection) => (await shakeHands(connection)).serial,
  account: (connection, name) =>
    withClient(connection, 'create the user', (client) => accountOf(client, name)),
  members: (connection) =>
    withClient(connection, 'list the members', (client) => viewOf(client, true)),
  async views({ endpoints, tls }) {
    const views = await Promise.all(
      endpoints.map((url) => askOnce({ endpoints: [url], tls }, (client) => viewOf(client, false))),
    );
    return views.filter((view) => view !== undefined);
  },
  users: (connection) => askOnce(connection, ({ auth }) => auth.users.list()),
  addLearner: (connection, peerUrl) =>
    withClient(connection, 'add the member', async ({ cluster }) => {
      if ((await cluster.members()).some(({ peerUrls }) => peerUrls.includes(peerUrl))) return;
      await cluster.add([peerUrl], { learner: true }).catch(ignoring('peerUrlExists'));
    }),
  remove: (connection, id) =>
    withClient(connection, 'remove the member', ({ cluster }) =>
      cluster.remove(id).catch(ignoring('memberNotFound')),
    ),
  updatePeerUrl: (connection, id, peerUrl) =>
    withClient(connection, "record the member's new address", async ({ cluster }) => {
      const member = (await cluster.members()).find((each) => each.id === id);
      if (member?.peerUrls.includes(peerUrl) === false) await cluster.update(id, [peerUrl]);
    }),
  grant: (connection, name, { prefixes, access, roles: granted }) =>
    withClient(connection, 'create the user', async ({ auth: { users, roles } }) => {
      const own = prefixes.length > 0 ? [name] : [];
      for (const role of granted) await roles.get(role);
      for (const role of own) await roles.add(role).catch(ignoring('roleExists'));
      for (const each of prefixes)
        await roles.grantPermission(name, { keys: prefix(each), access });
      await users.add(name).catch(ignoring('userExists'));
      for (const role of [...own, ...granted]) await users.grantRole(name, role);
    }),
};
