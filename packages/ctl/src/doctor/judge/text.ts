/** Formats quantities for findings, and makes text from a server safe to display. */
import { bytesText } from '@kv/base/sizes';

/** Control characters, invisible formatting such as bidirectional overrides, and line separators. */
const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu;

/** Replaces every character that a terminal would act on with its code, such as `\u{1b}`. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (found) => `\\u{${(found.codePointAt(0) ?? 0).toString(16)}}`);
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

export function usageText(usedBytes: number, limitBytes: number): string {
  const percent = Math.floor((100 * usedBytes) / limitBytes);
  return `${bytesText(usedBytes)} of ${bytesText(limitBytes)} (${percent} %)`;
}

export const HOUR_MS = 3_600_000;
export const DAY_MS: number = 24 * HOUR_MS;

export function durationText(ms: number): string {
  if (ms >= 2 * DAY_MS) return counted(Math.round(ms / DAY_MS), 'day');
  if (ms >= 2 * HOUR_MS) return counted(Math.round(ms / HOUR_MS), 'hour');
  if (ms >= 120_000) return counted(Math.round(ms / 60_000), 'minute');
  return ms >= 1000 ? counted(Math.round(ms / 1000), 'second') : `${Math.round(ms)} ms`;
}

export function timeText(ms: number): string {
  return new Date(ms).toJSON().replace(/\.\d+Z$/, 'Z');
}

export function capitalized(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
}
