/** Requests the HTTP pages of a member. None of them needs a login. */
import { once } from 'node:events';
import { get as getPlain, type IncomingMessage } from 'node:http';
import { get as getSecure } from 'node:https';
import { httpAgent } from '@kv/rpc/network';
import { HTTP_URLS_HINT } from '../../connect/http-urls.js';
import type { Backup, Observed } from '../judge/facts.js';
import { backupOf, failed, fieldOf, offsetOf, type Page } from './responses.js';
import { NO_RESPONSE, socketFailure, tlsOptionsOf, type Target } from './target.js';

/** A page of metrics has some hundred kilobytes. */
const PAGE_CHARACTERS_MAX: number = 16 * 1024 * 1024;

export async function getPage(
  target: Target,
  path: string,
  signal: AbortSignal,
): Promise<Observed<Page>> {
  const { where, isTls } = target;
  const options = {
    ...('path' in where ? { socketPath: where.path } : where),
    path,
    signal,
    agent: httpAgent(isTls),
  };
  try {
    const sentMs = Date.now();
    const request = isTls ? getSecure({ ...tlsOptionsOf(target), ...options }) : getPlain(options);
    // An error after the headers also ends the response, and is reported from there.
    request.on('error', () => undefined);
    const [response] = (await once(request, 'response', { signal })) as [IncomingMessage];
    const { date } = response.headers;
    const clock = offsetOf(date, sentMs, Date.now());
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) {
      text += chunk as string;
      if (text.length > PAGE_CHARACTERS_MAX) return failed('other', `${path} is too long`);
    }
    return { value: { status: response.statusCode ?? 0, text, clock, date } };
  } catch (error) {
    return signal.aborted ? failed('unreachable', NO_RESPONSE) : socketFailure(error);
  }
}

/** Names the likely cause if a port has accepted the connection, but has not responded in HTTP. */
export function explained(page: Observed<Page>): Observed<Page> {
  if (page.failure?.kind !== 'other') return page;
  return failed('other', `${page.failure.reason}; ${HTTP_URLS_HINT}`);
}

export async function getBackup(target: Target, signal: AbortSignal): Promise<Observed<Backup>> {
  return backupOf(await getPage(target, '/backup', signal));
}

/** etcd shows its heartbeat interval nowhere but on its command line. Nothing else is kept of that line, which may hold secrets. */
export async function getHeartbeatFlagMs(
  target: Target,
  signal: AbortSignal,
): Promise<number | undefined> {
  const page = await getPage(target, '/debug/vars', signal);
  const words = fieldOf(page.value?.text ?? '', 'cmdline');
  const line = Array.isArray(words) ? words.join(' ') : '';
  const found = [...line.matchAll(/ --?heartbeat-interval[= ](\d+)/g)].at(-1)?.[1];
  return found === undefined ? undefined : Number(found);
}

/** `/health` makes a linearizable read for a caller that cannot log in. The alarms are a check of their own. */
export async function getHealth(target: Target, signal: AbortSignal): Promise<Observed<true>> {
  const page = await getPage(target, '/health?exclude=NOSPACE&exclude=CORRUPT', signal);
  if (page.failure !== undefined) return page;
  if (page.value.status === 200) return { value: true };
  const reason = fieldOf(page.value.text, 'reason');
  return failed(
    'other',
    `/health failed: ${typeof reason === 'string' ? reason : page.value.status}`,
  );
}
