/**
 * `/console/`: serves the built files of the web console. They are read when the first of them is requested, and a request's path is
 * only ever looked up in the resulting table, so no path can reach another file.
 */
import { readFile, readdir } from 'node:fs/promises';
import { extname, join, relative, sep } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Logger } from '@kv/base';
import { CONSOLE_PATH } from '../config/console.js';
import { notFound, replyText } from './answers.js';
import type { HttpHandler } from './exchange.js';
import { readsGzip } from './gzip-pieces.js';
import { redirect } from './paths.js';

/** The console shows keys and values that any client may have written. If one were ever taken for markup, it could neither run nor call out. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self' data:",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join('; ');

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.txt': 'text/plain; charset=utf-8',
};

const PAGE = 'index.html';
/** A client that does not read holds at most one such piece in a buffer of its own. */
const PIECE_BYTES: number = 16 * 1024;

interface ConsoleFile {
  readonly type: string;
  readonly plain: Uint8Array;
  readonly gzipped: Uint8Array;
}

type ConsoleFiles = ReadonlyMap<string, ConsoleFile>;

/** The contents of files, by their relative paths. */
type Contents = ReadonlyMap<string, Uint8Array>;

async function readFolder(folder: string): Promise<Contents> {
  const contents = new Map<string, Uint8Array>();
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile() || !(extname(entry.name) in CONTENT_TYPES)) continue;
    const path = join(entry.parentPath, entry.name);
    contents.set(relative(folder, path).replaceAll(sep, '/'), await readFile(path));
  }
  if (!contents.has(PAGE)) throw new Error(`${join(folder, PAGE)} does not exist`);
  return contents;
}

async function readFiles(source: string | Contents, head: string): Promise<ConsoleFiles> {
  const files = new Map<string, ConsoleFile>();
  for (const [name, read] of typeof source === 'string' ? await readFolder(source) : source) {
    const type = CONTENT_TYPES[extname(name)];
    if (type === undefined) continue;
    const plain =
      name === PAGE
        ? Buffer.from(new TextDecoder().decode(read).replace('</head>', `${head}</head>`))
        : read;
    const gzipped = await promisify(gzip)(plain);
    files.set(name, { type, plain, gzipped });
  }
  return files;
}

/** `find` returns the built files, or their folder. It is not called before the first request. `head` is HTML to add to the page's head. */
export function consoleHandler(
  find: () => string | Contents,
  logger: Logger,
  head = '',
): HttpHandler {
  let loaded: Promise<ConsoleFiles | undefined> | undefined;
  const load = (): Promise<ConsoleFiles | undefined> =>
    Promise.resolve()
      .then(() => readFiles(find(), head))
      .catch((error: unknown) => {
        logger.log('warn', 'cannot read the files of the web console', { error: String(error) });
        // The cause may pass, such as a lack of file descriptors.
        loaded = undefined;
        return undefined;
      });

  return async (request, reply) => {
    const { method, path, headers, signal } = request;
    if (method !== 'GET' && method !== 'HEAD') {
      replyText(reply, 405, 'Method Not Allowed\n', { Allow: 'GET, HEAD' });
      return;
    }
    // The page refers to its files by relative paths, so its own path must end with a slash. The redirect is relative too,
    // because a reverse proxy may serve the member under a path prefix.
    if (!path.startsWith(CONSOLE_PATH)) {
      redirect(request, reply, `.${CONSOLE_PATH}`);
      return;
    }
    const files = await (loaded ??= load());
    if (files === undefined) {
      replyText(reply, 500, "the member cannot read the console's files; its log has the cause\n");
      return;
    }
    const name = path.slice(CONSOLE_PATH.length) || PAGE;
    const file = files.get(name);
    if (file === undefined) return notFound(request, reply);
    const isGzipped = readsGzip(headers['accept-encoding']);
    const body = isGzipped ? file.gzipped : file.plain;
    reply.start(200, {
      'Content-Type': file.type,
      'Content-Length': body.length.toString(),
      ...(isGzipped && { 'Content-Encoding': 'gzip' }),
      Vary: 'Accept-Encoding',
      // The name of an asset contains a hash of its content. The page names the assets, and changes with an upgrade.
      'Cache-Control': name.startsWith('assets/') ? 'max-age=31536000, immutable' : 'no-cache',
      'Content-Security-Policy': CONTENT_SECURITY_POLICY,
      'X-Content-Type-Options': 'nosniff',
      'Referrer-Policy': 'same-origin',
    });
    for (let at = 0; method === 'GET' && at < body.length; at += PIECE_BYTES) {
      if (!reply.write(body.subarray(at, at + PIECE_BYTES))) await reply.drained();
      if (signal.aborted) return;
    }
    reply.end();
  };
}

/** Responds while the console is off. The status is 404, as in etcd, and the text says how to turn the console on. */
export const consoleIsOff: HttpHandler = (_, reply) => {
  replyText(reply, 404, 'the web console is off: start the member with --enable-console\n');
};
