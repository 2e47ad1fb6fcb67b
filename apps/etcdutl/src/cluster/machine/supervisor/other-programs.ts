/** A supervisor restarts its members with the programs of its own installation, so the kvutl of another installation cannot upgrade them. */
import { failure } from '../../../utility.js';
import { findDaemon } from '../../installation.js';
import type { Machine } from '../machine.js';

/** The daemon and the folder of the launcher, a line each. A supervisor needs both at these paths for every start of a member. */
export const ownPrograms = (): string => `${findDaemon()}\n${import.meta.dirname}`;

/** Throws if the supervisor needs other programs than ours. It would stop the member, and then start the wrong ones, or none. */
export function requireOwnSupervisor({ service, advice }: Machine): void {
  const programs = service.daemon?.();
  if (programs === undefined || programs === ownPrograms()) return;
  const [daemon = ''] = programs.split('\n');
  const problem =
    daemon === '' || daemon === findDaemon()
      ? 'the kvutl of another release runs the member, and cannot start these programs'
      : `another kvutl runs the member, and would start ${daemon}`;
  throw failure(`${problem}. Instead, ${advice.otherSupervisor}`);
}
