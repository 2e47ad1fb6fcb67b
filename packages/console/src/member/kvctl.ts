/** What differs when `kvctl console` serves the page: kvctl logs in to the cluster, and the page proves to kvctl that it is its user's. */
import type { CallSettings } from '@kv/client/browser';
import { request } from './origin.js';
import { withStorage } from './storage.js';

const SESSION_PATH = '_kv/console/session';
const STORAGE_KEY = 'kv-console-key';
const TIMEOUT_MS = 15_000;

/** How kvctl is connected. */
export interface Kvctl {
  /** Undefined if kvctl's credentials name no user. */
  readonly user?: string;
  readonly isTls: boolean;
  /** The endpoint of the member that the page shows. */
  readonly endpoint: string;
  readonly endpoints: readonly string[];
}

/** This browser has no key that kvctl accepts. */
export class NotAdmitted extends Error {
  override readonly name = 'NotAdmitted';
}

export const isServedByKvctl = (): boolean =>
  document.querySelector('meta[name=served-by][content=kvctl]') !== null;

let token: string | undefined;
/** A tab keeps its key until kvctl refuses it. It then tries the stored one, which another tab may have got from a later kvctl. */
let key: string | undefined;
let redeemed: string | undefined;

/** Whether the user has opened the address of the present kvctl in this very tab. */
export const wasOpenedHere = (): boolean => key !== undefined && key === redeemed;

const tokenInAddress = (): string | undefined => /^#token=([\w-]+)/.exec(location.hash)?.[1];

/** Removes the one-time token from the address bar and from the tab's history, and keeps it for `keyOfPage`. */
export function takeToken(): void {
  token = tokenInAddress();
  if (token !== undefined) history.replaceState(null, '', '#/');
  // The address of a new kvctl on the same port differs only in its fragment, so the browser does not load the page by itself.
  const takeNewToken = ({ oldURL }: HashChangeEvent): void => {
    const given = tokenInAddress();
    if (given === undefined) return;
    token = given;
    history.replaceState(null, '', oldURL);
  };
  addEventListener('hashchange', takeNewToken);
}

async function ask(method: string, secret: string): Promise<Response> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  try {
    return await request(SESSION_PATH, secret, { method, signal });
  } catch (cause) {
    throw new Error('There is no response from kvctl console. Check that it still runs.', {
      cause,
    });
  }
}

/** Returns the key for the page's requests. It is stored, so that a reload and other tabs need no token. */
export async function keyOfPage(): Promise<string> {
  if (token !== undefined) {
    const response = await ask('POST', token);
    token = undefined;
    // A used token is no reason to forget a stored key: the user may have opened the address a second time.
    if (response.ok) {
      const issued = ((await response.json()) as { readonly key: string }).key;
      withStorage((storage) => {
        storage.setItem(STORAGE_KEY, issued);
      });
      key = redeemed = issued;
    }
  }
  key ??= withStorage((storage) => storage.getItem(STORAGE_KEY)) ?? undefined;
  if (key === undefined) throw new NotAdmitted();
  return key;
}

export async function describeKvctl(secret: string): Promise<Kvctl> {
  const response = await ask('GET', secret);
  if (response.status !== 401) return (await response.json()) as Kvctl;
  if (key === secret) key = undefined;
  throw new NotAdmitted();
}

/** The settings with which a request goes to one of kvctl's endpoints. Without an endpoint, it goes to the member that the page shows. */
export const addressedTo = (endpoint: string | undefined): CallSettings =>
  endpoint === undefined ? {} : { metadata: [['kvctl-endpoint', endpoint]] };

/** Returns the endpoint with its scheme, which kvctl lets its user leave out. */
export const urlOf = (endpoint: string, { isTls }: Kvctl): string =>
  /^(https?:\/\/|unixs?:)/i.test(endpoint) ? endpoint : `http${isTls ? 's' : ''}://${endpoint}`;
