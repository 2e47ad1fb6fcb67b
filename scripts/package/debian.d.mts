export function privateApt(
  work: string,
  arch: string,
): { readonly apt: (...args: readonly string[]) => string; readonly debs: string };
export function linkLoader(root: string, arch: string): void;
