/**
 * Stores of simulated members on storage engines: all of `@kv/engine` as it is, above an engine that writes to the machine's simulated disk, and
 * with copies in memory.
 */
import { EngineBackend, type StorageEngine } from '@kv/engine';
import { MemoryCopies } from '@kv/engine/testing';
import type { OpenSimulatedStore } from '../index.js';
import { LogEngine } from './log-engine.js';

export const SIMULATED_ENGINES = ['rocksdb', 'leveldb'] as const;
export type SimulatedEngine = (typeof SIMULATED_ENGINES)[number];

/** What is put in the place of an engine, to see that it is noticed. */
export type ChangeEngine = (engine: StorageEngine) => StorageEngine;

/** For one machine after the other. */
export function engineStores(
  engines: readonly SimulatedEngine[],
  change: ChangeEngine = (engine) => engine,
): OpenSimulatedStore {
  return async ({ index, fileSystem, path, turn, readFile }) => {
    // RocksDB writes to memory, then to disk; LevelDB to its log, then to memory.
    const showsEarly = engines[index % engines.length] === 'rocksdb';
    const engine = await LogEngine.open({ fileSystem, path, showsEarly, turn });
    return EngineBackend.open({
      path,
      engine: change(engine),
      copies: new MemoryCopies({ readFile, turn }),
      release: () => undefined,
    });
  };
}
