/** Reads counters from the members' `/metrics`, which a member also serves while it sends its gRPC clients away. */
import { readFileSync } from 'node:fs';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { text } from 'node:stream/consumers';
import type { Member } from '@kv/harness';
import type { FigureRow } from './figures.js';

const PAGE_MS_MAX = 30_000;

async function pageOf({ name, clientUrl, credentials }: Member): Promise<string> {
  const [cert, key] = [credentials.certFile, credentials.keyFile].map(
    (file) => file && readFileSync(file),
  );
  // With --auto-tls, no CA has signed the member's certificate.
  const options = {
    cert,
    key,
    rejectUnauthorized: false,
    agent: false,
    signal: AbortSignal.timeout(PAGE_MS_MAX),
  };
  const get = clientUrl.startsWith('https:') ? getSecure : getPlain;
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(`${clientUrl}/metrics`, options, resolve).on('error', reject);
  });
  const page = await text(response);
  if (response.statusCode !== 200) throw new Error(`${name} did not serve its metrics: ${page}`);
  return page;
}

const SERIES = {
  leaderChanges: 'etcd_server_leader_changes_seen_total',
  handovers: 'kv_server_health_actions_total{action="hand-over"}',
  replacements: 'kv_server_health_actions_total{action="replace-leader"}',
  stepsAside: 'kv_server_health_actions_total{action="step-aside"}',
} as const;

/** Each count is added up for all members. etcd has only the first, and gets 0 for the others. */
export type Reactions = Record<keyof typeof SERIES, number>;

export const REACTION_ROWS: readonly FigureRow<keyof Reactions>[] = [
  ['handovers', 'a leader handed over', 'times', 'neither'],
  ['replacements', 'a follower suspected its leader', 'times', 'neither'],
  ['stepsAside', 'a member sent its clients away', 'times', 'neither'],
];

/** Returns a function that counts the reactions since this call. A member that has restarted counts from its start. */
export async function countReactions(
  members: readonly Member[],
): Promise<() => Promise<Reactions>> {
  const before = new Map(
    await Promise.all(
      members.map(async (member) => [member.process, await pageOf(member)] as const),
    ),
  );
  return async () => {
    const pages = await Promise.all(members.map(pageOf));
    const rise = (series: string): number => {
      const valueIn = (page = ''): number =>
        Number.parseFloat(page.split(`\n${series} `)[1] ?? '0');
      return members.reduce(
        (sum, { process }, n) => sum + valueIn(pages[n]) - valueIn(before.get(process)),
        0,
      );
    };
    return Object.fromEntries(
      Object.entries(SERIES).map(([name, series]) => [name, rise(series)]),
    ) as Reactions;
  };
}
