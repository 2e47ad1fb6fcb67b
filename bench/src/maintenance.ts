/** What keeps a store busy with itself. Each resolves when the work is done. */
import {
  CompactionRequest,
  DefragmentRequest,
  SnapshotRequest,
  SnapshotResponse,
  kvService,
  maintenanceService,
} from '@kv/proto';
import { topService } from '@kv/proto/top';
import type { Side } from './side.js';

/** Removes all history. */
export async function compact(side: Side): Promise<void> {
  const revision = BigInt(await side.revision());
  await side.client.unary(
    kvService.compact,
    CompactionRequest.create({ revision, physical: true }),
  );
}

/** Rejects unless as many bytes came as were announced. */
export async function readSnapshot(side: Side): Promise<void> {
  let bytes = 0;
  let total = Number.NaN;
  await side.client.serverStream(
    maintenanceService.snapshot,
    SnapshotRequest.create(),
    (message) => {
      const { blob, remainingBytes } = SnapshotResponse.decode(message);
      bytes += blob.length;
      if (Number.isNaN(total)) total = blob.length + Number(remainingBytes);
    },
  );
  // The digest of 32 bytes at the end is not part of what the first piece announces.
  if (bytes < total) {
    throw new Error(`${side.name}: the snapshot has ${String(bytes)} of ${String(total)} bytes`);
  }
}

/** Adds up the space of all prefixes, as `kvctl top` does. */
export async function measureSpace(side: Side): Promise<void> {
  await side.client.unary(topService.space, { grouping: undefined });
}

export async function defragment(side: Side): Promise<void> {
  await side.client.unary(maintenanceService.defragment, DefragmentRequest.create());
}
