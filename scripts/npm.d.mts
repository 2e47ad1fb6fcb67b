/** Returns the program and the arguments that run npm with `args`. */
export function npmCommand(args: readonly string[]): [program: string, args: string[]];
/** Makes `folder` a project, and installs packages or tarballs in it. */
export function installInto(folder: string, packages: readonly string[]): void;
/** Installs Node as the new `folder`. Returns its binary, or undefined if the registry has no Node for this platform. */
export function installNode(folder: string, version: string): string | undefined;
