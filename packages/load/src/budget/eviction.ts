/**
 * Decides whose standing state makes room for a newcomer when the standing share is full.
 *
 * Size alone cannot decide, because the largest client is often a Kubernetes API server, and a flood only has to spread over enough
 * connections to look smaller. So the address decides first, then age, then size: a flood displaces its own earlier connections, and
 * clients that were there before it stay.
 */
import type { Client, Clients, Host } from './ledger.js';

/** A host that has this part of the share makes room for its new clients itself. Also the part that counts as the newest state. */
const QUARTER = 1 / 4;
/** A client that has more than this part of the share is no newcomer. */
const NEWCOMER_PART = 1 / 32;
/** Clients up to this size count as equal: one watcher more or less says nothing about them. */
const EQUAL_BYTES = 128 * 1024;

/** A new connection with its first few requests takes less than this. */
const ARRIVAL_BYTES = 32 * 1024;

/** 0 for small clients, and one more for each doubling. */
function sizeClass(bytes: number): number {
  return bytes <= EQUAL_BYTES ? 0 : Math.ceil(Math.log2(bytes / EQUAL_BYTES));
}

/** Higher ranks lose their state first. */
function rankOf({ reservedBytes }: Client): number {
  return reservedBytes <= ARRIVAL_BYTES ? -1 : sizeClass(reservedBytes);
}

/** The clients that may lose state so that `asking` gets `bytes` more, in the order in which they should. */
export function victimsFor(
  asking: Client,
  bytes: number,
  clients: Clients,
  shareBytes: number,
): readonly Client[] {
  const wantedBytes = asking.reservedBytes + bytes;
  const isNewcomer = wantedBytes <= NEWCOMER_PART * shareBytes;
  const paysItself = asking.host.reservedBytes + bytes >= QUARTER * shareBytes;
  if (paysItself && !isNewcomer) return [];
  const host = paysItself ? asking.host : largestHost(clients, asking.host);
  const isOutweighed = host.reservedBytes > 2 * (asking.host.reservedBytes + bytes);
  if (!isOutweighed && !isNewcomer) return [];

  const others = [...clients.all].filter((client) => client.host === host && client !== asking);
  let from = others.length;
  for (let sum = 0; from > 0 && sum < QUARTER * shareBytes; from--) {
    sum += others[from - 1]?.reservedBytes ?? 0;
  }
  const ownClass = sizeClass(wantedBytes);
  const mayLose = ({ reservedBytes }: Client): boolean =>
    reservedBytes > 0 && (isOutweighed || ownClass === 0 || sizeClass(reservedBytes) > ownClass);
  // The sort is stable, so among equals the oldest goes first, and a client that has just arrived has time to do its work.
  return others
    .slice(from)
    .filter(mayLose)
    .sort((a, b) => rankOf(b) - rankOf(a));
}

function largestHost(clients: Clients, first: Host): Host {
  let largest = first;
  for (const host of clients.hosts.values()) {
    if (host.reservedBytes > largest.reservedBytes) largest = host;
  }
  return largest;
}
