/** Formats quantities for display. */

const exact = new Intl.NumberFormat('en-US');
const rounded = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat('en-US', {
  notation: 'compact',
  maximumSignificantDigits: 3,
});

export const countText = (count: number | bigint): string => exact.format(count);

export const counted = (count: number, noun: string): string =>
  `${countText(count)} ${noun}${count === 1 ? '' : 's'}`;

export const rateText = (rate: number): string =>
  compact.format(rate < 10 ? Math.round(rate * 10) / 10 : rate);

/** Uses decimal units, as kvctl does. */
export function sizeText(bytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB'];
  const power = Math.min(units.length - 1, Math.max(0, Math.floor(Math.log10(bytes / 0.9995) / 3)));
  return `${rounded.format(Math.round(bytes) / 1000 ** power)} ${units[power] ?? ''}`;
}

export const latencyText = (ms: number): string =>
  ms >= 1000
    ? `${rounded.format(ms / 1000)} s`
    : `${rounded.format(Math.round(ms * 100) / 100)} ms`;

export function secondsText(seconds: number): string {
  const whole = Math.max(0, Math.floor(seconds));
  if (whole < 60) return `${whole} s`;
  if (whole < 3600 && whole % 60 === 0) return `${whole / 60} min`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  if (whole < 86_400) return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
  return `${countText(Math.floor(whole / 86_400))} d ${Math.floor((whole % 86_400) / 3600)} h`;
}

const dateAndTime = new Intl.DateTimeFormat(undefined, {
  dateStyle: 'medium',
  timeStyle: 'medium',
  hourCycle: 'h23',
});
const timeOfDay = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium', hourCycle: 'h23' });

export const timeText = (ms: number): string => dateAndTime.format(ms);
export const clockText = (ms: number): string => timeOfDay.format(ms);

/** Writes the ID of a lease as kvctl does. */
export const leaseText = (id: bigint): string => id.toString(16).padStart(16, '0');
