/** Tells the operator that a command costs the cluster its quorum. */
import { fromText } from '@kv/ctl/grammar';
import { failure, type Utility } from '../../utility.js';
import { outageAmong } from '../plan/quorum.js';
import type { Target } from './perform.js';
import { votersOf } from './probes.js';
import { requireInstalled } from './readiness.js';

/** A script has to keep working, for example before a restore, so only an operator at a terminal is asked. */
export function announceOutage({ io, flags }: Utility, outage: string): void {
  io.stderr(fromText(`Warning: ${outage}.\n`));
  if (io.isInteractive !== true || flags.bool('yes')) return;
  io.stderr('Go on? [y/N] ');
  if (!/^y(es)?$/i.test(io.readLine().trim())) throw failure('nothing was changed');
}

/** Judges the stop of these members from their own machine, which is all that a command without --ssh can see. */
export async function outageOf(targets: readonly Target[]): Promise<string | undefined> {
  const running = targets.filter(({ machine }) => machine.service.currentRun() !== undefined);
  const [first] = running;
  if (first === undefined) return undefined;
  const peers = await votersOf(requireInstalled(first.machine).settings, first.machine.places);
  return outageAmong(
    peers,
    running.map(({ identity }) => identity.name),
  );
}
