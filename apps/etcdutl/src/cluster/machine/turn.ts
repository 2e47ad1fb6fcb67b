/**
 * Makes installs on different machines restart their members one after another. Each would otherwise find the others serving, and all would
 * stop together.
 *
 * The turn is a lease with a fixed ID, because only one grant of it succeeds. That needs no key, no permission and nothing that an older member
 * lacks. The check of the quorum stays the judge: the turn only keeps two checks from passing at the same moment.
 */
import { systemClock } from '@kv/base';
import type { Client } from '@kv/client';
import { failure } from '../../utility.js';
import type { Peer } from '../model/machine-report.js';
import type { Places } from '../model/places.js';
import type { Settings } from '../model/settings.js';
import { mayHaveQuorum } from '../plan/quorum.js';
import { readNamedFile } from './copied-settings.js';
import { pause, type Print } from './machine.js';
import { membersOf, tlsPathsOf } from './probes.js';

export interface Turn extends AsyncDisposable {
  /** Whether other installs may have changed something meanwhile. */
  readonly hasWaited: boolean;
}

export interface Restart {
  readonly name: string;
  /** The settings with which the member runs. */
  readonly settings: Settings;
  readonly places: Places;
  readonly voters: readonly Peer[];
  /** Asks the other members whether the cluster keeps its quorum without this one. */
  readonly isSafe: () => Promise<boolean>;
}

/** The bytes of "kvutl". */
const LEASE_ID = 0x6b7675746cn;
const TTL_SECONDS = 30;
const REQUEST_MS = 5000;
const FAILURES_MAX = 3;
/** A slot is much longer than the error of a synchronized clock and the time from the check to the stop. */
const SLOT_MS = 10_000;
const SLOT_ENTRY_MS = 2000;

const noTurn = (hasWaited: boolean): Turn => ({
  hasWaited,
  [Symbol.asyncDispose]: () => Promise.resolve(),
});

/** The client is loaded only now, because most commands need no turn, and `status` has to be quick. */
async function openClient(settings: Settings, endpoints: readonly string[]): Promise<Client> {
  const { Client } = await import('@kv/client');
  const paths = tlsPathsOf(settings, 'ETCD_');
  const [ca, cert, key] = [paths.ca, paths.cert, paths.key].map((path) =>
    readNamedFile(settings, path),
  );
  const tls = cert && key && { cert, key, ...(ca && { ca }) };
  return Client.open({ endpoints, timeoutMs: REQUEST_MS, ...(tls && { tls }) });
}

function hold(client: Client, hasWaited: boolean): Turn {
  const ignore = (): undefined => undefined;
  const timer = setInterval(
    () => void client.lease.renew(LEASE_ID).catch(ignore),
    (TTL_SECONDS * 1000) / 6,
  );
  return {
    hasWaited,
    async [Symbol.asyncDispose]() {
      clearInterval(timer);
      // If this fails, the lease expires.
      await client.lease.revoke(LEASE_ID).catch(ignore);
      await client.close();
    },
  };
}

/** Resolves with undefined if the cluster grants no lease: during an alarm, or if it does not take the member's certificate as a login. */
async function leaseTurn(
  client: Client,
  keepWaiting: () => Promise<void>,
): Promise<Turn | undefined> {
  const { KvError } = await import('@kv/client');
  for (let failures = 0, hasWaited = false; failures < FAILURES_MAX;) {
    try {
      await client.lease.grant(TTL_SECONDS, { id: LEASE_ID });
      return hold(client, hasWaited);
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (error.code === 'leaseExists') {
        [hasWaited, failures] = [true, 0];
        await keepWaiting();
      } else failures++;
    }
  }
  return undefined;
}

/** Whether it is the start of a slot that belongs to this member. All machines compute the same slots from their clocks. */
export function isOwnSlot(names: readonly string[], name: string, wallMs: number): boolean {
  const owner = names.toSorted()[Math.floor(wallMs / SLOT_MS) % names.length];
  return owner === name && wallMs % SLOT_MS < SLOT_ENTRY_MS;
}

/** Resolves when the member may restart, or when waiting cannot help. Throws if another install keeps the turn for too long. */
export async function takeTurn(
  restart: Restart | undefined,
  waitMs: number,
  print: Print,
): Promise<Turn> {
  if (restart === undefined) return noTurn(false);
  const { name, settings, places, voters, isSafe } = restart;
  const names = voters.map((each) => each.name);
  if (!mayHaveQuorum(voters) || names.length < 3 || !names.includes(name)) return noTurn(false);
  const deadlineMs =
    systemClock.monotonicMs() + Math.max(waitMs || Infinity, TTL_SECONDS * 1000) * names.length;
  const isOverdue = (): boolean => systemClock.monotonicMs() >= deadlineMs;
  let hasTold = false;
  const keepWaiting = async (): Promise<void> => {
    if (isOverdue())
      throw failure(
        `another install is still restarting its member, so ${name} was left as it is. Repeat the command`,
      );
    if (!hasTold)
      print(`${name} waits for its turn, because another install may be restarting a member.`);
    hasTold = true;
    await pause();
  };
  const endpoints = (await membersOf(settings, places)).flatMap(({ clientUrls = [] }) =>
    clientUrls.slice(0, 1),
  );
  const client = await openClient(settings, endpoints).catch(() => undefined);
  let turn: Turn | undefined;
  try {
    turn = client && (await leaseTurn(client, keepWaiting));
  } finally {
    if (turn === undefined) await client?.close();
  }
  if (turn !== undefined) return turn;
  // Without a lease, a member that is down may be another install's, so the wait goes on for a round of slots or two.
  for (let rounds = 0; rounds < 2; rounds++) {
    while (!isOwnSlot(names, name, systemClock.wallMs())) await keepWaiting();
    if (await isSafe()) break;
    while (isOwnSlot(names, name, systemClock.wallMs())) await pause();
  }
  return noTurn(false);
}
