/** Takes apart endpoints and advertised URLs. They may lack a scheme or name a socket, so `URL` cannot parse them. */

/** Returns `host:port`, or the path of a socket. */
export function addressOf(url: string): string {
  return url.replace(/^(https?:\/\/|unixs?:(\/\/)?)/i, '').replace(/\/+$/, '');
}

export const isSocket = (url: string): boolean => /^unixs?:/i.test(url);

export const isTlsUrl = (url: string): boolean => /^(https|unixs):/i.test(url);

/** Returns the host without the brackets of an IPv6 address. */
export function hostOf(url: string): string {
  return addressOf(url)
    .replace(/^[^/]*@/, '')
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1');
}

/** Whether traffic to this URL stays on one machine. */
export function isLocal(url: string): boolean {
  return isSocket(url) || /^(localhost|127(\.\d+){3}|::1|)$/i.test(hostOf(url));
}

export function withTls(url: string, isTls: boolean): string {
  return `${isSocket(url) ? 'unix' : 'http'}${isTls ? 's' : ''}://${addressOf(url)}`;
}
