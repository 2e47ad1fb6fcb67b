/** Parses and prints the `--initial-cluster` flag, and checks it before a new member founds or joins a cluster. */
import { parsed, parseEtcdUrl, refused, type Parsed } from '@kv/base';
import type { InitialMember, MemberConfig } from '../ports/member-config.js';

/**
 * Parses a comma-separated list of `name=url` pairs. A name may occur several times. Empty items are skipped, and an
 * item without `=` is rejected as having an empty URL.
 */
export function parseInitialCluster(text: string): Parsed<readonly InitialMember[]> {
  const members = new Map<string, string[]>();
  for (const item of text.split(',').map((part) => part.trim())) {
    if (item === '') continue;
    const equals = item.indexOf('=');
    const name = equals < 0 ? item : item.slice(0, equals);
    const url = parseEtcdUrl(equals < 0 ? '' : item.slice(equals + 1).trim());
    if (!url.ok) return refused(url.reason);
    members.set(name, [...(members.get(name) ?? []), url.value.text]);
  }
  return parsed(Array.from(members, ([name, peerUrls]) => ({ name, peerUrls: peerUrls.sort() })));
}

/** Formats one member's URLs as `name=url,name=url`, the way etcd prints a cluster. */
export const initialClusterText = (name: string, urls: readonly string[]): string =>
  urls.map((url) => `${name}=${url}`).join(',');

const clusterText = (members: readonly InitialMember[]): string =>
  members
    .flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`))
    .sort()
    .join(',');

/**
 * Returns the reason why the initial cluster settings are invalid for this member, or undefined if they are valid. Call
 * it only when there is no WAL yet, because the settings are ignored afterwards.
 *
 * `difference` describes how the member's advertised peer URLs differ from its URLs in `--initial-cluster`. It is
 * undefined if they match, or if they need not be compared, as for a joining member.
 */
export function bootstrapProblem(
  config: MemberConfig,
  difference: string | undefined,
): string | undefined {
  const { name, initialCluster } = config;
  const self = initialCluster.find((member) => member.name === name);
  if (self === undefined) {
    return `couldn't find local name "${name}" in the initial cluster configuration`;
  }
  if (difference !== undefined) {
    return advertiseProblem(name, config.initialAdvertisePeerUrls, self.peerUrls, difference);
  }
  const all = initialCluster.flatMap((member) => member.peerUrls);
  return new Set(all).size === all.length
    ? undefined
    : `initial cluster ${clusterText(initialCluster)} has duplicate url`;
}

function advertiseProblem(
  name: string,
  advertised: readonly string[],
  listed: readonly string[],
  difference: string,
): string {
  const flag = `--initial-advertise-peer-urls=${advertised.join(',')}`;
  const unadvertised = listed.filter((url) => !advertised.includes(url));
  if (unadvertised.length > 0) {
    const what = initialClusterText(name, unadvertised);
    return `--initial-cluster has ${what} but missing from ${flag} (${difference})`;
  }
  const unlisted = advertised.filter((url) => !listed.includes(url));
  if (unlisted.length > 0) {
    const where = initialClusterText(name, advertised);
    return `--initial-advertise-peer-urls has ${unlisted.join(',')} but missing from --initial-cluster=${where}`;
  }
  const where = initialClusterText(name, advertised);
  return `failed to resolve ${advertised.join(',')} to match --initial-cluster=${where} (${difference})`;
}
