/** Keeps a member stopped across installs and reboots, until an operator starts it. */
import { join } from 'node:path';
import { exists } from '@kv/mvcc/offline';
import type { Places } from '../model/places.js';
import { deleteFiles, replaceFiles } from './files.js';
import type { Machine } from './machine.js';

const markerOf = (places: Places): string => join(places.control, 'maintenance');

export const isInMaintenance = (places: Places): boolean => exists(markerOf(places));

/** The marker alone decides, and is written last and deleted first. So the commands and the boot agree after any interruption. */
export function beginMaintenance(machine: Machine): void {
  const path = markerOf(machine.places);
  machine.holdAtBoot?.(path);
  replaceFiles([{ path, content: '', mode: 0o600 }]);
}

export function endMaintenance(machine: Machine): void {
  if (!isInMaintenance(machine.places)) return;
  deleteFiles([markerOf(machine.places)]);
  machine.holdAtBoot?.(undefined);
}

export const staysStopped = (name: string): string =>
  `${name} stays stopped for maintenance until "kvutl cluster start".`;
