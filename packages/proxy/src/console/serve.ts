/** The server of `kvctl console`: the console's files and the JSON gateway on a loopback port, in front of a gRPC client. */
import { PeriodicTask, systemClock, type Logger } from '@kv/base';
import type { RawClient } from '@kv/client/raw';
import {
  BIDI_PATHS,
  consoleHandler,
  gatewayHandler,
  jsonBytesMax,
  notFound,
  onlyGet,
  redirect,
  replyJson,
  replyText,
  ReplyWithFields,
  webSocketListener,
} from '@kv/server/gateway';
import { Listener, type HttpHandler, type HttpReply } from '@kv/server/listening';
import { Admission } from './admission.js';
import { ChosenMember, type ConnectAlone, type Patience } from './chosen-member.js';
import { RelayedCalls } from './relayed-calls.js';

/** This is not `localhost`, which a browser may resolve to ::1, where another local user can listen on the same port. */
const HOST = '127.0.0.1';
const CONNECTIONS_MAX = 1000;
const REVIEW_MS = 1000;
/** The page sends at most this much. A request above kvctl's own limit is then refused with a reason, and not by closing its socket. */
const PAGE_REQUEST_BYTES_MAX = 16 * 1024 * 1024;

const SESSION_PATH = '/_kv/console/session';

/** Tells the page that it needs the token. `console/src/member/kvctl.ts` looks for it. */
const PAGE_MARK = '<meta name="served-by" content="kvctl" />';

/** The page's paths for a member's HTTP pages, with the paths that all releases of a member serve them at. The parameter `endpoint` can name the member. */
const MEMBER_PAGES: ReadonlyMap<string, string> = new Map([
  ['/metrics', '/metrics'],
  ['/_kv/backup', '/backup'],
]);

/** These keep other pages from holding a handle to the console's window, and from loading a response into their process. */
const ISOLATION: Readonly<Record<string, string>> = {
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cache-Control': 'no-store',
};

export interface MemberPage {
  readonly status: number;
  readonly text: string;
  /** The header `Date`, from which the page estimates the member's clock. */
  readonly date?: string | undefined;
}

export interface ConsoleOptions extends Patience {
  readonly client: RawClient;
  /** The caller closes these clients too. */
  readonly connectAlone: ConnectAlone<RawClient>;
  /** 0 for any free port. */
  readonly port: number;
  /** The user that the client's credentials name, if that is known. */
  readonly user: string | undefined;
  readonly isTls: boolean;
  /** Requests an HTTP page of a member. Rejects if there is no response. */
  readonly getPage: (endpoint: string, path: string, signal: AbortSignal) => Promise<MemberPage>;
  /** Called when a browser has used the token. */
  readonly onOpened: () => void;
  /** Reports a fault of the server, such as missing files. */
  readonly warn: (message: string, fields: Readonly<Record<string, string>>) => void;
  /** Returns the folder with the console's built files. */
  readonly findFiles: () => string;
}

export interface ServedConsole {
  /** The address to open, with the one-time token. */
  readonly address: string;
  close(): Promise<void>;
}

/** Rejects if no member responds, or if the port cannot be used. */
export async function serveConsole(options: ConsoleOptions): Promise<ServedConsole> {
  const { client, port } = options;
  const logger = loggerOf(options);
  const member = await ChosenMember.open(client, options.connectAlone, options);
  const address = { host: HOST, port };
  const listener = await Listener.open({ address, logger, connectionsMax: CONNECTIONS_MAX });
  const origin = `http://${HOST}:${listener.port}`;
  const admission = new Admission(origin);
  const calls = new RelayedCalls(client, member, PAGE_REQUEST_BYTES_MAX);
  const gateway = gatewayHandler({ calls });
  listener.serve({
    handler: forOwnPage(
      admission,
      publicRoutes(options, admission, withKey(admission, privateRoutes(options, member, gateway))),
    ),
    upgrade: webSocketListener({
      gateway,
      guard: (upgrade) => forOwnPage(admission, withKey(admission, upgrade)),
      messageBytesMax: jsonBytesMax(calls),
      bidiPaths: BIDI_PATHS,
      logger,
    }),
  });
  const reviews = new PeriodicTask(systemClock);
  // While no member responds, the page says so, and the next review tries again.
  reviews.every(REVIEW_MS, () => member.review().catch(() => undefined));
  return {
    // A browser sends the fragment to no server, not even as the referrer.
    address: `${origin}/console/#token=${admission.token}`,
    close: () => {
      reviews.close();
      return listener.close();
    },
  };
}

function loggerOf({ warn }: ConsoleOptions): Logger {
  const enabled: Logger['enabled'] = (level) => level !== 'debug' && level !== 'info';
  return {
    enabled,
    log: (level, message, fields = {}) => {
      const texts = Object.entries(fields).map(([name, value]) => [name, String(value)] as const);
      if (enabled(level)) warn(message, Object.fromEntries(texts));
    },
  };
}

function forOwnPage(admission: Admission, next: HttpHandler): HttpHandler {
  return (request, reply) => {
    const isolated = new ReplyWithFields(reply, ISOLATION);
    const refusal = admission.refusalOf(request);
    if (refusal === undefined) return next(request, isolated);
    replyText(isolated, refusal.status, `${refusal.text}\n`);
  };
}

function withKey(admission: Admission, next: HttpHandler): HttpHandler {
  return (request, reply) => {
    if (admission.hasKey(request)) return next(request, reply);
    refuseStranger(reply);
  };
}

function refuseStranger(reply: HttpReply): void {
  const text = 'open the address that kvctl console has printed, which works once\n';
  replyText(reply, 401, text, { 'WWW-Authenticate': 'Bearer' });
}

/** Serves what a browser needs before it has the key. None of it depends on the cluster. */
function publicRoutes(
  options: ConsoleOptions,
  admission: Admission,
  otherwise: HttpHandler,
): HttpHandler {
  const files = consoleHandler(options.findFiles, loggerOf(options), PAGE_MARK);
  return (request, reply) => {
    const { path, method, query } = request;
    if (path === '/console' || path.startsWith('/console/')) return files(request, reply);
    if (path === '/') {
      redirect(request, reply, '/console/');
    } else if (path === '/version' && query === 'capabilities') {
      // The browser client asks this without credentials, to find out whether anything listens.
      replyJson(reply, '{"unaryWebSockets":true}');
    } else if (path === SESSION_PATH && method === 'POST') {
      const key = admission.redeem(request);
      if (key === undefined) {
        refuseStranger(reply);
        return;
      }
      replyJson(reply, JSON.stringify({ key }));
      options.onOpened();
    } else {
      return otherwise(request, reply);
    }
    return undefined;
  };
}

function privateRoutes(
  { client, user, isTls, getPage }: ConsoleOptions,
  member: ChosenMember,
  gateway: HttpHandler,
): HttpHandler {
  const reads = onlyGet(async (request, reply) => {
    const { endpoint } = member;
    if (request.path === SESSION_PATH) {
      replyJson(reply, JSON.stringify({ user, isTls, endpoint, endpoints: client.endpoints }));
      return;
    }
    const path = MEMBER_PAGES.get(request.path);
    if (path === undefined) return notFound(request, reply);
    const asked = new URLSearchParams(request.query).get('endpoint') ?? endpoint;
    // kvctl's certificate goes only to the endpoints that its user has named.
    if (!client.endpoints.includes(asked)) {
      replyText(reply, 400, 'that is not one of the endpoints of kvctl\n');
      return;
    }
    const { status, text, date } = await getPage(asked, path, request.signal).catch(
      (error: unknown): MemberPage => ({ status: 502, text: `${String(error)}\n` }),
    );
    replyText(reply, status, text, date === undefined ? {} : { Date: date });
  });
  return (request, reply) => (request.path.startsWith('/v3/') ? gateway : reads)(request, reply);
}
