/** Connects the `SupersessionGuard` to the backup's target and to the peers. */
import type { RequestListener } from 'node:http';
import {
  formatSupersession,
  openPlace,
  parseSupersessions,
  readSupersessions,
  writeSupersession,
  type BackupTarget,
  type Supersession,
} from '@kv/backup';
import { hexOf, systemClock, textOf } from '@kv/base';
import type { Member } from '@kv/member';
import type { BackupConfig } from '../config/backup.js';
import type { Host } from './stages/host.js';
import { SupersessionGuard } from './supersession-guard.js';

/** The path on the peer port at which a member lists the clusters that its own has superseded. */
const PATH = '/_kv/supersedes';
const ASK_MS = 5000;

async function publish(
  { address, isIsolated, mount }: BackupConfig,
  record: Supersession,
  signal: AbortSignal,
): Promise<void> {
  const target = await openPlace({ address, below: record.clusterId, isIsolated, mount });
  const close = (): void => {
    target.close();
  };
  signal.addEventListener('abort', close);
  try {
    signal.throwIfAborted();
    await writeSupersession(target, record, signal);
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

/** Only `kvutl cluster` can overrule a record, so a member that it has not installed gets no guard. The guard ends when `signal` aborts. */
export function guardSupersession(
  { options, peers }: Host,
  member: Member,
  target: BackupTarget | undefined,
  signal: AbortSignal,
): SupersessionGuard | undefined {
  const { member: config, daemon, logger, dataLabel, supersedes = '' } = options;
  if (!dataLabel) return undefined;
  const { backup } = daemon;
  const api = member.peerApi;
  const { memberId } = member.view();
  const ask = async (peerUrl: string): Promise<Supersession[]> => {
    const { status, body } = await peers.get(peerUrl + PATH, ASK_MS);
    return status === 200 ? parseSupersessions(textOf(body)) : [];
  };
  const sources = (): Map<string, () => Promise<Supersession[]>> => {
    const found = new Map<string, () => Promise<Supersession[]>>();
    if (target) found.set('the backup', () => readSupersessions(target, api.clusterIdentity()));
    // A connected peer is in this very cluster.
    for (const { id, peerUrls } of api.members()) {
      if (id === memberId || peers.connectedSinceMs(id) !== undefined) continue;
      for (const url of peerUrls) found.set(`the member at ${url}`, () => ask(url));
    }
    return found;
  };
  const guard = new SupersessionGuard({
    dataDir: config.dataDir,
    name: config.name,
    own: () => ({ clusterId: hexOf(api.clusterId), identity: api.clusterIdentity() }),
    configured: supersedes,
    forcedFrom: member.isForced ? member.context().state.identity.former : undefined,
    sources,
    publish: backup && ((record) => publish(backup, record, signal)),
    clock: systemClock,
    logger,
  });
  signal.addEventListener('abort', () => {
    guard.close();
  });
  return guard;
}

/** The route precedes the checks of the sender, because it is meant for members of another cluster. */
export const withSupersessionRoute =
  (guard: SupersessionGuard, next: RequestListener): RequestListener =>
  (request, response) => {
    if (request.url !== PATH) {
      next(request, response);
      return;
    }
    response.setHeader('Content-Type', 'text/plain; charset=utf-8');
    response.end(guard.records.map((each) => `${formatSupersession(each)}\n`).join(''));
  };
