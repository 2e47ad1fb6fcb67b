/** Checks that a member's addresses belong to this machine, and that its ports are free. */
import { lookup } from 'node:dns/promises';
import { createServer } from 'node:net';
import { errorOf } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { failure } from '../../utility.js';
import { hostOf, isLoopback } from '../model/addresses.js';
import type { MemberCopy } from '../model/member-copy.js';
import { configOf, type Settings } from '../model/settings.js';

/** Returns the TCP URLs of a setting. It skips invalid ones, which the daemon reports better. */
export const urlsIn = (value = ''): URL[] =>
  (value.match(/https?:\/\/[^,\s]+/g) ?? []).flatMap((text) => URL.parse(text) ?? []);

export const listenUrls = (settings: Settings): URL[] =>
  ['CLIENT', 'PEER', 'METRICS'].flatMap((kind) => urlsIn(settings.get(`ETCD_LISTEN_${kind}_URLS`)));

export const isWildcard = (url: URL): boolean => ['0.0.0.0', '::'].includes(hostOf(url));

/** Returns the code with which listening fails, or undefined if it works. */
function listenError(host: string, port: number): Promise<string | undefined> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', (error) => {
      resolve(systemCode(error) ?? error.message);
    });
    server.listen({ host, port }, () =>
      server.close(() => {
        resolve(undefined);
      }),
    );
  });
}

/** Returns the addresses among `urls` on which another process listens. */
export async function busyAddresses(urls: readonly URL[]): Promise<string[]> {
  const busy = [];
  for (const url of urls) {
    if ((await listenError(hostOf(url), Number(url.port))) === 'EADDRINUSE') busy.push(url.host);
  }
  return busy;
}

/** Whether the host is an address of this machine. Rejects if its name cannot be looked up. */
export async function isOwnHost(host: string): Promise<boolean> {
  const found = await lookup(host, { all: true }).catch((error: unknown) => {
    throw failure(
      `this machine cannot look up the member's host ${host}: ${errorOf(error).message}`,
    );
  });
  return (await Promise.all(found.map(({ address }) => listenError(address, 0)))).includes(
    undefined,
  );
}

/**
 * Throws if the folder is another machine's. A member that listens on all addresses is recognized by the host that it advertises, or behind
 * NAT by another address in its certificate.
 */
export async function requireOwnAddress({
  manifest,
  settings,
  certifiedAddresses,
}: MemberCopy): Promise<void> {
  const urls = listenUrls(settings).filter((url) => !isWildcard(url));
  const areOwn = await Promise.all(
    certifiedAddresses.filter((each) => !isLoopback(each)).map(isOwnHost),
  );
  if (urlsIn(configOf(settings).listenPeerUrls).every(isWildcard) && !areOwn.includes(true)) {
    urls.push(...urlsIn(configOf(settings).peerUrls));
  }
  for (const host of new Set(urls.map(hostOf))) {
    if (await isOwnHost(host)) continue;
    throw failure(
      `this is the folder of ${manifest.name}, which runs on ${host}, and this machine does not have that address. Install it on that machine. ` +
        `To move the member here, give ${manifest.name}=ADDRESS to "kvutl cluster replace", or during a restore to "kvutl cluster restore". ` +
        `If the address is forwarded to this machine, as by NAT, give the member this machine's own address as an alias, as in ${manifest.name}=${host},OWN_ADDRESS. ` +
        'Before the cluster has served, do that with "kvutl cluster init" in a new folder',
    );
  }
}
