/** The view and its parameters are in the fragment of the URL, so that every view can be linked to and the member serves only one page. */
import type { Bytes } from '@kv/ctl/browser';
import { percentDecoded, percentEncoded } from '../data/bytes.js';
import { Cell } from '../data/cell.js';

export interface Route {
  readonly view: string;
  readonly parameters: ReadonlyMap<string, Bytes>;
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

export const keyHref = (key: Bytes): string => hrefOf('keys', { key });
export const historyHref = (key: Bytes): string => hrefOf('keys', { key, tab: 'history' });
export const prefixHref = (prefix: Bytes): string => hrefOf('keys', { prefix });

export function navigate(href: string): void {
  location.hash = href;
}
