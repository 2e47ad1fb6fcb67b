// The documentation of the packed client, with links that work in node_modules, where the rest of the repository is missing.
// A page of the repository that the client's own pages link to is copied to docs/repository/. Links that lead further become plain text.
import { cpSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { apiReference } from './client-api.mjs';

/** A code block, which is left alone, or a link to a file. */
const BLOCK_OR_LINK = /^```.*?^```$|!?\[([^\]]*)\]\((?![a-z]+:|#)([^)\s#]+)(#[^)\s]*)?\)/gms;

function filesBelow(folder) {
  return readdirSync(folder, { recursive: true })
    .map((path) => join(folder, path))
    .filter((path) => statSync(path).isFile());
}

function linkedFiles(page) {
  return [...readFileSync(page, 'utf8').matchAll(BLOCK_OR_LINK)]
    .filter(([, , path]) => path !== undefined)
    .map(([, , path]) => join(dirname(page), path));
}

/** Writes the README, the design, `docs` and `examples` of the client in the folder `client` to `target`. */
export function packClientDocs(root, client, target) {
  // `pnpm run docs` writes HTML to docs/api.
  const own = [
    ...['README.md', 'DESIGN.md'].map((name) => join(client, name)),
    ...['docs', 'examples'].flatMap((folder) => filesBelow(join(client, folder))),
  ].filter((path) => !path.startsWith(join(client, 'docs', 'api', '/')));
  const isPage = (path) => path.endsWith('.md');
  const places = new Map(own.map((path) => [path, join(target, relative(client, path))]));
  for (const path of own.filter(isPage).flatMap(linkedFiles).filter(isPage)) {
    if (!places.has(path))
      places.set(path, join(target, 'docs', 'repository', relative(root, path)));
  }

  const relinked = (page) =>
    readFileSync(page, 'utf8').replace(BLOCK_OR_LINK, (whole, label, path, anchor = '') => {
      if (path === undefined) return whole;
      const linked = join(dirname(page), path);
      if (!places.has(linked)) return `${label} (\`${relative(root, linked)}\` in the repository)`;
      return `[${label}](${relative(dirname(places.get(page)), places.get(linked))}${anchor})`;
    });
  for (const [path, place] of places) {
    mkdirSync(dirname(place), { recursive: true });
    if (isPage(path)) writeFileSync(place, relinked(path));
    else cpSync(path, place);
  }
  writeFileSync(join(target, 'docs', 'api.md'), `\n${apiReference(client)}`, { flag: 'a' });
}
