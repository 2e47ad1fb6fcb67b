/** Parses the value of a numeric option for commander. */
import { InvalidArgumentError } from 'commander';

export function positive(text: string): number {
  if (!/^[1-9]\d*$/.test(text)) throw new InvalidArgumentError('Not a whole number above 0.');
  return Number(text);
}
