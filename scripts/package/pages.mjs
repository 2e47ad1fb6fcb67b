// Copies pages out of the repository, to a place where most of the files that they link to are missing. Every link of a copy resolves there.
import {
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';

/** A code block, which is left alone, or a link to a file. */
const BLOCK_OR_LINK = /^```.*?^```$|(!?)\[([^\]]*)\]\((?![a-z]+:|#)([^)\s#]+)(#[^)\s]*)?\)/gms;

/** `pnpm run docs` writes HTML to this folder. */
const GENERATED = join(root, 'packages', 'client', 'docs', 'api', '/');

export const isPage = (path) => path.endsWith('.md');

/** Returns the files below a folder, or the file itself. */
export function filesOf(path) {
  if (!statSync(path).isDirectory()) return [path];
  return readdirSync(path, { recursive: true })
    .map((name) => join(path, name))
    .filter((file) => statSync(file).isFile() && !file.startsWith(GENERATED));
}

export function linkedFiles(page) {
  return [...readFileSync(page, 'utf8').matchAll(BLOCK_OR_LINK)]
    .filter(([, , , path]) => path !== undefined)
    .map(([, , , path]) => join(dirname(page), path));
}

function relinked(page, places) {
  const relink = (whole, image, label, path, anchor = '') => {
    if (path === undefined) return whole;
    const linked = join(dirname(page), path);
    const name = slashed(relative(root, linked));
    if (!existsSync(linked))
      throw new Error(`${relative(root, page)} links to ${name}, which does not exist`);
    if (!places.has(linked)) return `${label} (\`${name}\` in the repository)`;
    return `${image}[${label}](${slashed(relative(dirname(places.get(page)), places.get(linked)))}${anchor})`;
  };
  return readFileSync(page, 'utf8').replace(BLOCK_OR_LINK, relink);
}

/**
 * Copies each file to its place. A link to another of these files follows it, and any other link becomes plain text that names its target.
 * @param {ReadonlyMap<string, string>} places The absolute path of each copy, by that of its source.
 */
export function copyPages(places) {
  for (const [path, place] of places) {
    mkdirSync(dirname(place), { recursive: true });
    if (isPage(path)) writeFileSync(place, relinked(path, places));
    else cpSync(path, place);
  }
}
