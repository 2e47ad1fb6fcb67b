/** Compares the clocks of the machines and the workstation with each other, and with the certificates. */
import type { MemberObservation, Observation, Validity } from '../model/observation.js';

/** The offset is measured through ssh, whose delay on a busy machine must not look like a wrong clock. */
const TOLERANCE_MS = 5000;

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1000],
] as const;

/** Such as "2 days ahead". */
export function describeOffset(offsetMs: number): string {
  const size = Math.abs(offsetMs);
  const [unit, unitMs] = UNITS.find(([, each]) => size >= 1.5 * each) ?? UNITS[3];
  return `${Math.round(size / unitMs)} ${unit}s ${offsetMs > 0 ? 'ahead' : 'behind'}`;
}

export const offsetOf = ({ machine }: MemberObservation): number | undefined =>
  machine.state === 'seen' ? machine.clockOffsetMs : undefined;

export const isOff = (offsetMs: number): boolean => Math.abs(offsetMs) > TOLERANCE_MS;

export interface WrongClock {
  /** The member whose machine has it. Absent for the workstation's clock. */
  readonly name?: string;
  readonly text: string;
}

/** Takes the median of all clocks for the right time. Between one machine and the workstation, it sides with the workstation. */
export function wrongClocksOf({ members }: Observation): WrongClock[] {
  const offsets = members.flatMap((member) => offsetOf(member) ?? []);
  const all = [0, ...offsets].sort((a, b) => a - b);
  const middle = all.slice(Math.floor((all.length - 1) / 2), Math.floor(all.length / 2) + 1);
  const [rightMs = 0] = middle.sort((a, b) => Math.abs(a) - Math.abs(b));
  const ofMachines = members.flatMap((member) => {
    const errorMs = (offsetOf(member) ?? rightMs) - rightMs;
    const text = `the clock of ${member.name}'s machine is ${describeOffset(errorMs)}`;
    return isOff(errorMs) ? [{ name: member.name, text }] : [];
  });
  const own = { text: `the clock of this workstation is ${describeOffset(-rightMs)}` };
  return [...(isOff(rightMs) ? [own] : []), ...ofMachines];
}

const isValidAt = ({ notBeforeMs, notAfterMs }: Validity, ms: number): boolean =>
  notBeforeMs <= ms && ms <= notAfterMs;

/** The members whose machines would refuse this certificate only because their clocks differ from the one that it was made for. */
export function refusersOf({ members, nowMs }: Observation, validity: Validity): string[] {
  // A certificate that has expired everywhere is no matter of clocks.
  if (nowMs > validity.notAfterMs) return [];
  return members
    .filter((member) => {
      const offsetMs = offsetOf(member);
      return offsetMs !== undefined && !isValidAt(validity, nowMs + offsetMs);
    })
    .map(({ name }) => name);
}
