/** The clients of production: each machine has one that writes every two seconds, and one that watches those writes. */
import { setTimeout as pause } from 'node:timers/promises';
import { decode, encode, type Response } from './gateway.js';
import { KEY_PREFIX, Violation, type Ledger } from './ledger.js';
import type { Machine } from './machine.js';

const WRITE_PAUSE_MS = 2000;
const READ_ALL_MS = 30_000;
const ORIGIN = encode('origin');
const ALL_WRITES = { key: encode(KEY_PREFIX), range_end: encode('w0') };
/** Long and repetitive enough for `--compression` to compress it. */
const VALUE = encode('careless operator '.repeat(20));

export interface Written {
  readonly origin: string;
  readonly clusterId: string;
  readonly revision: number;
}

/** Writes a new key through the machine. Resolves with undefined if the write was not acknowledged. */
export async function write(machine: Machine, ledger: Ledger): Promise<Written | undefined> {
  if (!machine.isReady || machine.isPaused || machine.isFenced) return undefined;
  const key = ledger.newKey();
  const { process } = machine;
  const operations = [
    { request_range: { key: ORIGIN } },
    { request_put: { key: encode(key), value: VALUE } },
  ];
  const response = await machine.gateway
    .call('kv/txn', {
      compare: [{ key: ORIGIN, target: 'VERSION', version: 0 }],
      success: [{ request_put: { key: ORIGIN, value: encode(key) } }, ...operations],
      failure: operations,
    })
    .catch(() => undefined);
  if (response === undefined) return undefined;
  const origin = originIn(response.responses?.at(-2)?.response_range) ?? '';
  const revision = Number(response.header?.revision);
  ledger.record({ by: 'response', machine: machine.label, key, origin, revision });
  if (origin === ledger.production && machine.process === process && machine.wasReadySinceChange) {
    machine.data = 'intact';
    machine.heldRevision = revision;
  }
  return { origin, revision, clusterId: response.header?.cluster_id ?? '' };
}

const originIn = (range: Response | undefined): string | undefined =>
  range?.kvs?.[0] && decode(range.kvs[0].value);

/** Returns the origin in the machine's own store, without a quorum and without writing. */
export async function readOrigin({ gateway }: Machine): Promise<string | undefined> {
  return originIn(await gateway.call('kv/range', { key: ORIGIN, serializable: true }));
}

/** Returns the revision of each write in the machine's store. A write with a wrong value is left out. */
export async function readWrites({ gateway }: Machine): Promise<ReadonlyMap<string, number>> {
  const { kvs = [] } = await gateway.call('kv/range', ALL_WRITES, READ_ALL_MS);
  const right = kvs.filter(({ value }) => value === VALUE);
  return new Map(right.map(({ key, mod_revision }) => [decode(key), Number(mod_revision)]));
}

export class Clients implements AsyncDisposable {
  readonly #ledger: Ledger;
  readonly #stop = new AbortController();
  readonly #loops: readonly Promise<void>[];

  constructor(machines: readonly Machine[], ledger: Ledger) {
    this.#ledger = ledger;
    this.#loops = machines.flatMap((machine) => [
      this.#repeat(() => write(machine, ledger)),
      this.#watch(machine),
    ]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }

  async #repeat(work: () => Promise<unknown>): Promise<void> {
    while (!this.#stop.signal.aborted) {
      await work();
      await pause(WRITE_PAUSE_MS);
    }
  }

  /** Resumes after the last revision that it has received, as long as the machine serves the same history. */
  #watch(machine: Machine): Promise<void> {
    let position: Written | undefined;
    return this.#repeat(async () => {
      const now = await write(machine, this.#ledger);
      if (now === undefined) return;
      // The ledger judges whether the machine may have another origin, or an older revision.
      if (position?.origin !== now.origin || position.revision > now.revision) position = now;
      const request = { ...ALL_WRITES, start_revision: position.revision + 1 };
      try {
        for await (const response of machine.gateway.watch(request, this.#stop.signal)) {
          if (response.canceled === true) {
            position = undefined;
            return;
          }
          for (const { kv } of response.events ?? []) {
            position = this.#receive(machine, position, decode(kv.key), Number(kv.mod_revision));
          }
        }
      } catch {
        // The member has gone, and the watch resumes when it is back.
      }
    });
  }

  /** Every revision is one write of these clients, so a watch must deliver consecutive revisions. */
  #receive({ label }: Machine, last: Written, key: string, revision: number): Written {
    if (revision !== last.revision + 1) {
      const promise =
        revision > last.revision ? 'no acknowledged write is lost' : 'revisions do not go back';
      const details = `a watch on ${label} got revision ${revision} after ${last.revision}`;
      this.#ledger.report(new Violation(promise, details));
    }
    this.#ledger.record({ by: 'watch', machine: label, key, origin: last.origin, revision });
    return { ...last, revision };
  }
}
