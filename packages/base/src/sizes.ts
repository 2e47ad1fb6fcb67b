/** Formats byte counts in powers of 1000, such as `20 kB` or `2.1 GB`. */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];

/** Formats a size as etcdctl and etcdutl do. Like Go, it rounds a half to the even number, so 20,500 bytes are `20 kB`. */
export function humanBytes(bytes: number): string {
  const round = (value: number): number => (value % 2 === 0.5 ? value - 0.5 : Math.round(value));
  return format(bytes, Math.log(bytes) / Math.log(1000), round);
}

/** Formats a size for a member's log. It rounds a half up, so 20,500 bytes are `21 kB`. */
export function loggedBytes(bytes: number): string {
  return format(bytes, Math.log10(bytes) / 3 + 1e-9, Math.round);
}

function format(bytes: number, logarithm: number, round: (value: number) => number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.min(Math.floor(logarithm), UNITS.length - 1);
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  return `${value < 10 ? value.toFixed(1) : round(value)} ${UNITS[power] ?? ''}`;
}
