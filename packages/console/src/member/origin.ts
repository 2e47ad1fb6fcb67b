/** The server of the page, which is a member or kvctl, and plain HTTP requests to it. */

/** The URL that the server's paths are relative to, with a final slash. The page is at `console/` below it, also under a proxy's path prefix. */
export const baseUrl = (): string => new URL('..', location.href).href;

export function request(
  path: string,
  token: string | undefined,
  init: Pick<RequestInit, 'method' | 'body' | 'signal'>,
): Promise<Response> {
  const headers = token === undefined ? {} : { authorization: token };
  return fetch(baseUrl() + path, { ...init, headers, cache: 'no-store' });
}
