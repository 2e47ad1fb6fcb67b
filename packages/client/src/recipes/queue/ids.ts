/** Generates the ids of jobs. The items that one transaction puts into the inbox share a revision, so their rising ids record their order. */

const COUNTER_MAX = 0xfff;
let last = { ms: 0, counter: 0 };

/** Returns a UUID of version 7 (RFC 9562) that sorts after all that this process has generated, even if its clock goes back. */
export function nextId(wallMs: number): string {
  if (wallMs >= last.ms + 1) last = { ms: Math.floor(wallMs), counter: 0 };
  else if (last.counter < COUNTER_MAX) last.counter += 1;
  else last = { ms: last.ms + 1, counter: 0 };
  const time = last.ms.toString(16).padStart(12, '0');
  const counter = last.counter.toString(16).padStart(3, '0');
  // The last two groups of a UUID of version 4 are the variant and 62 random bits.
  return `${time.slice(0, 8)}-${time.slice(8)}-7${counter}${crypto.randomUUID().slice(18)}`;
}
