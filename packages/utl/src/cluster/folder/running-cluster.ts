/** Sends the requests of the folder's commands to the members. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from 'node:tls';
import { errorOf, retry } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { Client, KvError, prefix, type KvErrorCode } from '@kv/client';
import { clusterService, MemberListRequest } from '@kv/proto/cluster';
import { failure, Hint } from '../../utility.js';
import type { Connection, RunningCluster, View } from './ports.js';

const REQUEST_MS = 10_000;
const PROBE_MS = 5000;
/** A cluster refuses a change of its members until they have been connected for five seconds. */
const PATIENCE_MS = 30_000;
const RETRY_MS = 500;

const hasCode = (error: unknown, codes: readonly KvErrorCode[]): boolean =>
  error instanceof KvError && codes.some((code) => code === error.code || code === error.reason);

const ignoring =
  (code: KvErrorCode) =>
  (error: unknown): void => {
    if (!hasCode(error, [code])) throw error;
  };

/** `work` must be safe to repeat. */
function withClient<T>(
  connection: Connection,
  task: string,
  work: (client: Client) => Promise<T>,
): Promise<T> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  return retry(
    async () => {
      await using client = await Client.open({ ...connection, timeoutMs: REQUEST_MS });
      return await work(client);
    },
    (error) => {
      const isUnknown = error instanceof KvError && error.outcome === 'unknown';
      const mayPass =
        isUnknown || hasCode(error, ['unhealthy', 'notSupportedForLearner', 'authOldRevision']);
      if (mayPass && performance.now() < deadlineMs) return sleep(RETRY_MS);
      if (hasCode(error, ['roleNotFound']))
        throw failure('--role names a role that does not exist');
      const hint = hasCode(error, ['certificateExpired', 'clientCertificateRefused'])
        ? 'if the certificates have expired, first run `kvutl cluster renew`.'
        : 'a majority of the members must be running, and `kvctl doctor` says what is wrong. It is safe to repeat this command.';
      throw failure(`cannot ${task}: ${errorOf(error).message}`, new Hint(hint));
    },
  );
}

/** A member completes a TLS handshake even while it waits for its cluster. Resolves with the error, if there is one. */
function shakeHands({ endpoints: [url = ''], tls }: Connection): Promise<Error | undefined> {
  const { hostname, port } = new URL(url);
  const socket = connect({
    ...tls,
    host: hostname.replaceAll(/[[\]]/g, ''),
    port: Number(port || 443),
  });
  return new Promise<Error | undefined>((resolve) => {
    socket.setTimeout(PROBE_MS, () => socket.destroy(new Error('no response')));
    socket.on('error', resolve).once('secureConnect', () => {
      resolve(undefined);
    });
  }).finally(() => socket.destroy());
}

async function viewOf({ raw }: Client, linearizable: boolean): Promise<View> {
  const { header, members } = await raw.call(
    clusterService.memberList,
    MemberListRequest.create({ linearizable }),
  );
  return {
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
    if (connection.endpoints.length === 1 && (await shakeHands(connection)) !== undefined)
      return undefined;
    await using client = await Client.open({ ...connection, timeoutMs: PROBE_MS });
    return await ask(client);
  } catch {
    return undefined;
  }
}

export const runningCluster: RunningCluster = {
  async probe(connection) {
    const obstacle = await shakeHands(connection);
    if (systemCode(obstacle) === 'ECONNREFUSED')
      return { outcome: 'silent', reason: 'connection refused' };
    try {
      await using client = await Client.open({ ...connection, timeoutMs: PROBE_MS });
      await client.maintenance.status();
      return { outcome: 'serves' };
    } catch (error) {
      const reason = errorOf(error).message;
      // Our members cannot send the TLS alert for a refused certificate. They close the connection after the handshake.
      const isRefused =
        hasCode(error, [
          'clientCertificateRefused',
          'certificateUntrusted',
          'certificateExpired',
        ]) ||
        (obstacle === undefined &&
          /closed by the server|ECONNRESET|EPIPE|connection reset|broken pipe/.test(reason));
      if (isRefused) return { outcome: 'refused', reason };
      return { outcome: obstacle === undefined ? 'waits' : 'silent', reason };
    }
  },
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
