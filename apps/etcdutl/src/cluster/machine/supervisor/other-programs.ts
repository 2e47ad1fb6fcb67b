/** A supervisor restarts its members with the programs of its own installation, so the kvutl of another installation cannot upgrade them. */
import { failure } from '../../../utility.js';
import { findDaemon } from '../../installation.js';
import type { Machine } from '../machine.js';

/** Throws if the supervisor starts another daemon than ours. */
export function requireOwnSupervisor({ service, advice }: Machine): void {
  const daemon = service.daemon?.();
  if (daemon === undefined || daemon === findDaemon()) return;
  throw failure(
    `another kvutl runs the member, and would start ${daemon || 'its own daemon'}. Instead, ${advice.otherSupervisor}`,
  );
}
