/** A supervisor restarts its members with the programs of its own installation, so the kvutl of another installation cannot upgrade them. */
import { failure } from '../../../utility.js';
import { findDaemon } from '../../installation.js';
import type { Machine, Print } from '../machine.js';

/** Release 0.5.0 does not say which daemon it starts. It is ours if the programs were replaced in their folder. */
const UNKNOWN = '';

/** Throws if the supervisor starts another daemon. If that cannot be told, it calls `warn`, or throws without one. */
export function requireOwnSupervisor({ service, advice }: Machine, warn?: Print): void {
  const daemon = service.daemon?.();
  if (daemon === undefined || daemon === findDaemon()) return;
  const remedy = advice.otherSupervisor;
  if (daemon !== UNKNOWN)
    throw failure(`another kvutl runs the member, and would start ${daemon}. Instead, ${remedy}`);
  const doubt = 'kvutl 0.5.0 runs the member, and starts only the programs in its own folder';
  if (warn === undefined) throw failure(`${doubt}. Instead, ${remedy}`);
  warn(`Warning: ${doubt}. Unless you have replaced those, ${remedy}.`);
}
