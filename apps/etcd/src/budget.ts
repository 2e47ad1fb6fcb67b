/** Computes the memory budget: how many bytes this process may hold on behalf of its clients. */
import { getHeapStatistics } from 'node:v8';
import { budgetBytes, heapLimit, processMemoryLimit } from '@kv/server/daemon';

export function processBudgetBytes(): number {
  const options = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  return budgetBytes(heapLimit(options, getHeapStatistics().heap_size_limit), processMemoryLimit());
}
