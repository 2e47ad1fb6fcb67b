/** The view and its parameters are in the fragment of the URL, so that every view can be linked to and the member serves only one page. */
import type { Bytes } from '@kv/ctl/browser';
import { percentDecoded, percentEncoded } from '../data/bytes.js';
import { Cell } from '../data/cell.js';

export interface Route {
  readonly view: string;
  readonly parameters: ReadonlyMap<string, Bytes>;
  /** Set if a control of the view has changed the address, and not a link or the history. */
  readonly isEdited?: boolean;
}

function parse(): Route {
  const [, view = '', query = ''] = /^#\/([^?]*)\??(.*)$/.exec(location.hash) ?? [];
  const pairs = [...query.matchAll(/([^&=]+)=([^&]*)/g)];
  return {
    view,
    parameters: new Map(pairs.map(([, name = '', value = '']) => [name, percentDecoded(value)])),
  };
}

export const route = new Cell(parse());

addEventListener('hashchange', () => {
  // The address of a restarted kvctl names no view. `takeToken` puts the old address back, and the view keeps its unsaved text.
  if (!location.hash.startsWith('#token=')) route.set(parse());
});

export function hrefOf(view: string, parameters: Readonly<Record<string, Bytes>> = {}): string {
  const query = Object.entries(parameters).map(
    ([name, value]) => `${name}=${percentEncoded(value)}`,
  );
  return `#/${view}${query.length > 0 ? '?' : ''}${query.join('&')}`;
}

/** The address of the present view with some parameters changed. An empty one is left out. */
export function hrefWith(changes: Readonly<Record<string, Bytes>>): string {
  const { view, parameters } = route.value;
  const all = Object.entries({ ...Object.fromEntries(parameters), ...changes });
  return hrefOf(
    view,
    Object.fromEntries(all.filter(([name, value]) => value !== '' || !(name in changes))),
  );
}

/** Changes the address without a new entry in the history, so that Back does not undo single keystrokes. */
export function setParameter(name: string, value: Bytes): void {
  const href = hrefWith({ [name]: value });
  try {
    history.replaceState(null, '', href);
    route.set({ ...parse(), isEdited: true });
  } catch {
    // Safari limits how often a page may do that.
    location.replace(href);
  }
}

/** A link within the view of keys keeps its search. */
export function keysHref(parameters: Readonly<Record<string, Bytes>> = {}): string {
  const { view, parameters: present } = route.value;
  const kept = [...present].filter(
    ([name]) => view === 'keys' && (name === 'search' || name === 'values'),
  );
  return hrefOf('keys', { ...parameters, ...Object.fromEntries(kept) });
}

export const keyHref = (key: Bytes): string => keysHref({ key });
export const historyHref = (key: Bytes): string => keysHref({ key, tab: 'history' });
export const prefixHref = (prefix: Bytes): string => keysHref({ prefix });

export function navigate(href: string): void {
  location.hash = href;
}
