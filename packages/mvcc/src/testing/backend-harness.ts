/** The harness through which the contract tests drive a backend, and the helpers that their cases share. */
import { Buffer } from 'node:buffer';
import type { Backend } from '../backend/backend.js';

/** Creates, restarts and crashes the backend under test. Each case gets a fresh harness. */
export interface BackendHarness {
  open(): Promise<Backend>;
  /** Closes the backend and opens its data again. */
  reopen(backend: Backend): Promise<Backend>;
  /** Opens the data that a crash at this point would leave. Anything that no checkpoint has covered may be lost. */
  crash(backend: Backend): Promise<Backend>;
  /** Opens a new backend from the bytes of a copy that `exportImage` made. */
  openImage(bytes: Uint8Array): Promise<Backend>;
  /** Writes the bytes of an exported copy to a file beside the backend, and returns the file's path. */
  place(bytes: Uint8Array, backend: Backend): string;
}

export interface ContractCase {
  readonly name: string;
  run(harness: BackendHarness): Promise<void>;
}

export const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'));
export const text = (found: Uint8Array | undefined): string | undefined =>
  found === undefined ? undefined : Buffer.from(found).toString('latin1');

/** Appends one test record for each sequence number, with the head `h<seq>` and the tail `t<seq>`. */
export function append(backend: Backend, ...seqs: readonly number[]): void {
  for (const seq of seqs) backend.appendRecord(seq, bytes(`h${seq}`), bytes(`t${seq}`));
}

export function inTransaction(backend: Backend, work: () => void): void {
  backend.begin();
  work();
  backend.commit();
}

/** Appends these test records in a transaction of their own. */
export function commitRecords(backend: Backend, ...seqs: readonly number[]): void {
  inTransaction(backend, () => {
    append(backend, ...seqs);
  });
}

/** A case that needs only one empty backend, which is closed afterwards. */
export function backendCase(
  name: string,
  check: (backend: Backend) => void | Promise<void>,
): ContractCase {
  return {
    name,
    async run(harness) {
      const backend = await harness.open();
      await check(backend);
      await backend.close();
    },
  };
}
