/**
 * Builds the lines that `npm start` prints after the start-up log: the client URLs, the data directory, a command to
 * try, and the address of the web console.
 */
import { resolve } from 'node:path';
import type { DaemonConfig, MemberConfig } from '@kv/server';
import { consoleUrl } from '@kv/server/daemon';

/** The environment variable that turns the banner on. `npm start` sets it, and the launcher `bin/etcd` does not. */
export const BANNER_VARIABLE = 'KV_START_BANNER';

export function bannerText(member: MemberConfig, daemon: DaemonConfig): string {
  const urls = daemon.listenClientUrls.map((url) => url.text).join(', ');
  const endpoint = member.advertiseClientUrls[0] ?? '';
  const usual = /:\/\/(localhost|127\.0\.0\.1):2379$/.test(endpoint);
  const option = usual ? '' : ` --endpoints ${endpoint}`;
  const address = consoleUrl(daemon);
  return [
    '',
    `Listening on  ${urls}  (stop with Ctrl-C)`,
    `Data in       ${resolve(member.dataDir)}`,
    `Try           bin/kvctl${option} put hello world  &&  bin/kvctl${option} get hello`,
    ...(address === undefined ? [] : [`Console       ${address}`]),
    '',
  ].join('\n');
}
