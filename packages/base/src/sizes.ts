/**
 * Formats a byte count in powers of 1000, such as `20 kB` or `2.1 GB`. etcd logs sizes in this form next to the exact
 * numbers.
 */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB'];

export function loggedBytes(bytes: number): string {
  if (bytes < 10) return `${String(bytes)} B`;
  const power = Math.min(Math.floor(Math.log10(bytes) / 3 + 1e-9), UNITS.length - 1);
  const value = Math.floor((bytes / 1000 ** power) * 10 + 0.5) / 10;
  return `${value.toFixed(value < 10 ? 1 : 0)} ${UNITS[power] ?? ''}`;
}
