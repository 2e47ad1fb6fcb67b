/** Decides which name servers are asked for one full name, and whose response counts (compare Go's net/dnsclient_unix.go). */
import type { ResolvConf } from '@kv/wire/dns-search';
import { realTime } from '../clock.js';
import type { exchange } from './dns-exchange.js';
import { codeOf, dnsError, type Question, type Records } from './dns-message.js';

const { isIP } = process.getBuiltinModule('node:net');

const PORT = 53;
const SERVERS_MAX = 3;
const DEFAULT_SERVERS = ['127.0.0.1', '::1'];
/** The next server is asked too after this time. Go first waits for the timeout, which is longer than most commands wait. */
const NEXT_SERVER_MS = 1000;

/** The codes which state that there is no such record, so that no other server need be asked. */
export const ABSENT: readonly unknown[] = ['ENOTFOUND', 'ENODATA', 'EBADNAME'];

export interface QueryContext {
  readonly conf: ResolvConf;
  readonly exchange: typeof exchange;
  readonly signal: AbortSignal;
}

let rotation = 0;

function serversOf({ servers, rotates }: ResolvConf): readonly string[] {
  const listed = servers.filter((server) => isIP(server) !== 0).slice(0, SERVERS_MAX);
  const all = listed.length > 0 ? listed : DEFAULT_SERVERS;
  const first = rotates ? rotation++ % all.length : 0;
  return [...all.slice(first), ...all.slice(0, first)];
}

/** Resolves with at least one record. If all servers fail, it rejects with a timeout if there was one, and otherwise with the last failure. */
export async function query<T extends keyof Records>(
  question: Question<T>,
  context: QueryContext,
): Promise<Records[T][]> {
  // RFC 7686: names of Tor's services must not reach DNS.
  if (/\.onion\.?$/i.test(question.name)) throw dnsError('ENOTFOUND', question);
  const servers = serversOf(context.conf);
  let failure: unknown;
  for (let attempt = 0; attempt < context.conf.attempts; attempt++) {
    try {
      return await withCancellation(context, (inner) => askInOrder(question, servers, inner));
    } catch (error) {
      if (context.signal.aborted || ABSENT.includes(codeOf(error))) throw error;
      if (failure === undefined || codeOf(failure) !== 'ETIMEOUT') failure = error;
    }
  }
  throw failure;
}

/**
 * Records count at once, whichever server sends them. "No such name" counts only after the earlier servers have failed: a slow internal server
 * is often followed by a public one, which denies every internal name.
 */
function askInOrder<T extends keyof Records>(
  question: Question<T>,
  [address = '', ...others]: readonly string[],
  context: QueryContext,
): Promise<Records[T][]> {
  const { timeoutMs, usesTcp } = context.conf;
  const server = { address, port: PORT, timeoutMs, usesTcp };
  const first = context.exchange(question, server, context.signal);
  if (others.length === 0) return first;
  let later: Promise<Records[T][]> | undefined;
  const askOthers = (): Promise<Records[T][]> => (later ??= askInOrder(question, others, context));
  const inOrder = first.catch((error: unknown) => {
    if (context.signal.aborted || ABSENT.includes(codeOf(error))) throw error;
    return askOthers().catch((next: unknown) => {
      throw codeOf(error) === 'ETIMEOUT' && !ABSENT.includes(codeOf(next)) ? error : next;
    });
  });
  return raceAfter(NEXT_SERVER_MS, inOrder, () => askOthers().catch(() => inOrder));
}

/** Settles as `main` does. If that takes more than `delayMs`, it starts `alternative`, and settles as the faster of the two does. */
export function raceAfter<T>(
  delayMs: number,
  main: Promise<T>,
  alternative: () => T | Promise<T>,
): Promise<T> {
  let timer: NodeJS.Timeout | undefined;
  const due = new Promise<void>((resolve) => (timer = realTime.setTimeout(resolve, delayMs)));
  return Promise.race([main, due.then(alternative)]).finally(() => {
    realTime.clearTimeout(timer);
  });
}

/** Runs `work`, and then cancels the queries that it has left open, so that they do not keep the process alive. */
export async function withCancellation<T>(
  context: QueryContext,
  work: (context: QueryContext) => Promise<T>,
): Promise<T> {
  context.signal.throwIfAborted();
  const finished = new AbortController();
  const cancel = (): void => {
    finished.abort();
  };
  context.signal.addEventListener('abort', cancel);
  try {
    return await work({ ...context, signal: finished.signal });
  } finally {
    context.signal.removeEventListener('abort', cancel);
    cancel();
  }
}
