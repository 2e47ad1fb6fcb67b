/** All rows, in the order in which they run within their scenes. */
import { throughInterfaces, type MethodRow } from './method-rows.js';
import { adminRows } from './rows/admin.js';
import { authRows } from './rows/auth.js';
import { embeddedRows } from './rows/embedded.js';
import { httpKeyRows } from './rows/http-keys.js';
import { compactions, kvRows } from './rows/kv.js';
import { kvctlRows } from './rows/kvctl.js';
import { kvutlRows } from './rows/kvutl.js';
import { leaseRows } from './rows/lease.js';
import { operationRows } from './rows/operations.js';
import { watchRows } from './rows/watch.js';
import type { Row } from './stage.js';

export const METHOD_ROWS: readonly MethodRow[] = [
  ...kvRows,
  ...watchRows,
  ...leaseRows,
  ...authRows,
  ...operationRows,
  ...adminRows,
  // These remove the versions that other rows of their scene read.
  ...compactions,
];

export const ROWS: readonly Row[] = [
  ...throughInterfaces(METHOD_ROWS),
  ...httpKeyRows,
  ...kvctlRows,
  ...kvutlRows,
  ...embeddedRows,
];
