/** A measured figure with its verdict. */
export interface Goal {
  readonly text: string;
  readonly isMet: boolean;
}

export const MIB: number = 1024 * 1024;
export const mib = (bytes: number): string => `${(bytes / MIB).toFixed(1)} MiB`;
