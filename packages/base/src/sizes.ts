/** Formats byte counts in powers of 1000, such as `20 kB` or `2.1 GB`. */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];

/** Formats a size with one decimal below 100 of a unit, as in `12 B`, `11.0 kB` and `197 kB`. */
export function bytesText(bytes: number): string {
  let power = 0;
  for (; bytes >= 999.5 && power < UNITS.length - 1; power++) bytes /= 1000;
  return `${bytes.toFixed(power > 0 && bytes < 99.95 ? 1 : 0)} ${UNITS[power] ?? ''}`;
}

/** Formats a size as etcd's programs do, for output that must equal theirs. Like Go, it rounds a half to the even number, so 20,500 bytes are `20 kB`. */
export function humanBytes(bytes: number): string {
  if (bytes < 10) return `${bytes} B`;
  const power = Math.min(Math.floor(Math.log(bytes) / Math.log(1000)), UNITS.length - 1);
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  const whole = value % 2 === 0.5 ? value - 0.5 : Math.round(value);
  return `${value < 10 ? value.toFixed(1) : whole} ${UNITS[power] ?? ''}`;
}
