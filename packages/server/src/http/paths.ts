/**
 * Handles request paths as Go's `http.ServeMux` does: a path that is not in canonical form is redirected, and a route
 * also matches if its characters are percent-encoded.
 */
import { posix } from 'node:path';
import type { HttpReply, HttpRequest } from './exchange.js';

/** Returns the path without empty, `.` and `..` segments. A trailing slash is kept. */
export function cleanPath(path: string): string {
  if (path.startsWith('/') && !path.includes('//') && !path.includes('/.')) return path;
  return posix.normalize(`/${path}`);
}

export const hasBrokenEscape = (path: string): boolean => /%(?![0-9a-f]{2})/i.test(path);

/** Rewrites the prefix `/v3beta/`, which the JSON gateway had in etcd 3.3, to `/v3/`. */
export const withCurrentPrefix = (path: string): string =>
  path.startsWith('/v3beta/') ? `/v3/${path.slice('/v3beta/'.length)}` : path;

/**
 * Decodes those percent escapes that stand for characters used in route names. An escaped slash stays escaped, because
 * it does not separate segments.
 */
export function unescaped(path: string): string {
  if (!path.includes('%')) return path;
  return path.replace(/%([2-7][0-9a-f])/gi, (escape, hex: string) => {
    const char = String.fromCharCode(Number.parseInt(hex, 16));
    return /[\w-]/.test(char) ? char : escape;
  });
}

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&#34;',
  "'": '&#39;',
};

/**
 * Responds with a 307 redirect to `path`, with the same headers and body as Go. The client repeats the request there
 * with the same method and body.
 */
export function redirect({ method, query }: HttpRequest, reply: HttpReply, path: string): void {
  // Escape backslashes: browsers read them as slashes, so a redirect to `/\host` would lead to another site.
  const target = path.replace(/[\\"<>^`{|}]/g, percentEncoded) + (query === '' ? '' : `?${query}`);
  const location = target.replace(/[^!-~]/g, percentEncoded);
  const isRead = method === 'GET' || method === 'HEAD';
  reply.start(307, {
    ...(isRead && { 'Content-Type': 'text/html; charset=utf-8' }),
    Location: location,
  });
  const link = location.replace(/[&<>"']/g, (char) => HTML_ESCAPES[char] ?? char);
  reply.end(method === 'GET' ? `<a href="${link}">Temporary Redirect</a>.\n\n` : '');
}

const percentEncoded = (char: string): string =>
  `%${char.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
