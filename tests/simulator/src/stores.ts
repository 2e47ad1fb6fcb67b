/** The interface for running simulated members on a store backend other than the in-memory one. */
import type { Backend, BackendFormats } from '@kv/mvcc';
import type { FileSystem } from '@kv/wal';

export interface SimulatedStore extends Backend {
  readonly formats: BackendFormats;
  replace(): SimulatedStore;
}

/** The resources that the store of one process may use. They all stop working when the process ends. */
export interface StoreParts {
  /** The index of the machine. */
  readonly index: number;
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** Resolves in a later event of the process, like waiting for the next event-loop iteration. */
  readonly turn: () => Promise<void>;
  /** Returns the contents of a file. Received snapshots are in the format of `MemoryBackend`. */
  readonly readFile: (path: string) => Uint8Array;
}

/** Opens the store on a machine's disk, or creates it if there is none. */
export type OpenSimulatedStore = (parts: StoreParts) => Promise<SimulatedStore>;
