/** Returns the text of the image's launcher for a program whose files are in `folder`. */
export function imageLauncher(program: string, folder?: string): string;
