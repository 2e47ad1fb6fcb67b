/** The rows of the Kubernetes workload in the report. */
import type { FigureRow } from '../figures.js';
import type { Figures } from './round.js';

/** A faster server keeps the generator busier, so neither more nor less of the generator's work is better. */
export const kubernetesRows = (history: string): readonly FigureRow<keyof Figures>[] => [
  ['newMicros', 'steady rate, new processes: CPU per write', 'µs'],
  ['warmMicros', 'steady rate, warm processes: CPU per write', 'µs'],
  ['compactionMicros', 'the share of compaction in both', 'µs'],
  ['newP99Ms', 'steady rate, new processes: p99 of writes', 'ms'],
  ['warmP99Ms', 'steady rate, warm processes: p99 of writes', 'ms'],
  ['writesPerSecond', 'saturation: delivered to all watchers', 'writes/s', 'more'],
  ['saturationMicros', 'saturation: CPU per write', 'µs'],
  ['generatorPercent', "saturation: the generator's share of the cores", '%', 'neither'],
  ['generatorMicros', "saturation: the generator's CPU per write", 'µs', 'neither'],
  ['compactionSeconds', `compaction of ${history} of history`, 's'],
  ['compactionP99Ms', 'during the compaction: p99 of writes', 'ms'],
  ['smallPagesSeconds', 'list of all pods in pages of 500', 's'],
  ['largePagesSeconds', 'list of all pods in pages of 10,000', 's'],
  ['streamSeconds', 'list of all pods by RangeStream', 's'],
  ['listsP99Ms', 'during the lists: p99 of writes', 'ms'],
  ['listsGeneratorPercent', "during the lists: the generator's share of the cores", '%', 'neither'],
  ['smallPagesMicros', 'CPU per listed pod in pages of 500', 'µs'],
  ['largePagesMicros', 'CPU per listed pod in pages of 10,000', 'µs'],
  ['streamMicros', 'CPU per listed pod by RangeStream', 'µs'],
  ['newListSeconds', 'new processes: list of all pods in pages of 500', 's'],
  ['newListMicros', 'new processes: CPU per listed pod in pages of 500', 'µs'],
  ['writtenPerStored', 'written to disk per byte stored', 'bytes'],
  ['storeMiB', `the store on disk with ${history} of history`, 'MiB'],
  ['compactedStoreMiB', 'the store on disk after the compaction', 'MiB'],
  ['dataDirMiB', 'the data directory with the WAL', 'MiB'],
  ['anonymousMiB', 'anonymous and shared memory before the lists', 'MiB'],
  ['anonymousBetweenListsMiB', 'anonymous and shared memory between lists', 'MiB'],
  ['anonymousPeakMiB', 'anonymous and shared memory at its peak', 'MiB'],
  ['residentMiB', 'resident memory before the lists', 'MiB'],
  ['residentPeakMiB', 'resident memory at its peak', 'MiB'],
];
