/** What a row is, and what it gets to work with. */
import type { Cluster, Member } from '@kv/harness';
import { kvService, PutRequest, type RequestOp } from '@kv/proto';
import { call, type Api, type Login } from './api.js';
import type { Data } from './data.js';
import type { Cost, Meter } from './meter.js';

export const INTERFACES = [
  'gRPC',
  'gateway',
  '/kv/',
  'proxy',
  'kvctl',
  'kvutl',
  'embedded',
] as const;
export type Interface = (typeof INTERFACES)[number];

export type SceneName = 'reads' | 'writes' | 'versions' | 'leases' | 'users' | 'empty';

/** The plain data from which requests are made. A test can therefore see every request without a server. */
export interface Facts {
  /** The number of keys. All other amounts are fractions of it. */
  readonly size: number;
  readonly data: Data;
  /** No other run of a row uses this prefix, or the lease IDs from `firstId` on. */
  readonly prefix: string;
  readonly firstId: bigint;
  /** The revision before the row's preparation. */
  readonly revision: bigint;
  /** A revision at which the scene had all of its keys, and after which half of them were updated. */
  readonly oldRevision: bigint;
  /** Returns another peer URL each time, at which nothing listens. */
  readonly unusedPeerUrl: () => string;
  /** What the row's preparation has found out: IDs or revisions, by the number of the request. */
  readonly found: bigint[];
}

export interface Stage extends Facts {
  readonly isOurs: boolean;
  readonly cluster: Cluster;
  readonly member: Member;
  /** Ports for a further member. */
  readonly spare: { readonly clientUrl: string; readonly peerUrl: string };
  readonly login: Login;
  /** A gRPC connection to the member, for preparations and checks. It is closed after the row. */
  readonly direct: Api;
  /** Returns the URL of a gRPC proxy in front of the member, and the proxy's meter. */
  proxy(): Promise<{ readonly url: string; readonly meter: Meter }>;
  /** Returns what an earlier row of this member has opened under that name, or opens it. It is closed with the member. */
  shared<T extends AsyncDisposable>(name: string, open: () => Promise<T>): Promise<T>;
  /** Measures all running members. */
  readonly meter: Meter;
  /** False in the run that warms the code up. */
  readonly isMeasured: boolean;
}

export interface Row {
  readonly interface: Interface;
  /** The method or the command. Each has the same weight in the mean, however many rows it has. */
  readonly subject: string;
  readonly variant: string;
  readonly scene: SceneName;
  readonly isOursOnly: boolean;
  /** The row gets a new process for each size, without a warm-up. */
  readonly isAlone: boolean;
  /** Rejects unless the work had the effect that it should have. */
  run(stage: Stage): Promise<Cost>;
}

export const titleOf = (row: Row): string =>
  `${row.interface} ${row.subject}${row.variant === '' ? '' : `, ${row.variant}`}`;

/** Measures the work, unless this run only warms the code up. */
export async function costOf(
  { isMeasured }: Stage,
  meter: Meter,
  work: () => Promise<void>,
): Promise<Cost> {
  if (isMeasured) return meter.measure(work);
  await work();
  return { cpuMs: NaN, memoryBytes: NaN };
}

/** The number of small requests in a row. */
export const callsOf = ({ size }: Pick<Facts, 'size'>): number => size / 25;

const IN_FLIGHT = 32;
/** Both servers allow 128 operations in a transaction by default. */
export const TXN_OPS = 100;

export async function repeat(
  count: number,
  act: (n: number) => Promise<unknown>,
  inFlight: number = IN_FLIGHT,
): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, work));
}

export const listOf = <T>(length: number, make: (n: number) => T): T[] =>
  Array.from({ length }, (_, n) => make(n));

export const putOp = (fields: Partial<PutRequest>): RequestOp => ({
  request: { $case: 'requestPut', value: PutRequest.create(fields) },
});

/** Makes the puts in order, in transactions of `TXN_OPS`. */
export function putAll(
  api: Api,
  count: number,
  put: (n: number) => Partial<PutRequest>,
): Promise<void> {
  const send = (batch: number): Promise<unknown> => {
    const first = batch * TXN_OPS;
    const success = listOf(Math.min(TXN_OPS, count - first), (n) => putOp(put(first + n)));
    return call(api, kvService.txn, { success });
  };
  return repeat(Math.ceil(count / TXN_OPS), send, 4);
}

/** Writes keys below the row's own prefix. */
export const fillOwn = (
  { direct, data, prefix }: Stage,
  count: number,
  lease = 0n,
): Promise<void> =>
  putAll(direct, count, (n) => ({ key: data.key(prefix, n), value: data.value(n), lease }));

export async function revisionOf(api: Api): Promise<bigint> {
  const { header } = await call(api, kvService.range, { key: Buffer.from('revision') });
  return header?.revision ?? 0n;
}

export function check(isRight: boolean, what: string): void {
  if (!isRight) throw new Error(`wrong result: ${what}`);
}
