/** Defects that are planted on purpose, so that the simulators can show that they detect them. */
import { Core } from '../core.js';

/** Makes leaders serve reads before they have committed an entry of their term. Returns a function that undoes this. */
export function skipCommitInTermCheck(): () => void {
  const original = Object.getOwnPropertyDescriptor(Core.prototype, 'hasCommittedInTerm');
  Core.prototype.hasCommittedInTerm = () => true;
  return () => {
    if (original !== undefined) {
      Object.defineProperty(Core.prototype, 'hasCommittedInTerm', original);
    }
  };
}
