// The documentation of the packed client, with links that work in node_modules, where the rest of the repository is missing.
// A page of the repository that the client's own pages link to is copied to docs/repository/. Links that lead further become plain text.
import { writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { apiReference } from './client-api.mjs';
import { copyPages, filesOf, isPage, linkedFiles } from './pages.mjs';

/** Writes the README, the design, `docs` and `examples` of the client in the folder `client` to `target`. */
export function packClientDocs(root, client, target) {
  const own = ['README.md', 'DESIGN.md', 'docs', 'examples'].flatMap((name) =>
    filesOf(join(client, name)),
  );
  const places = new Map(own.map((path) => [path, join(target, relative(client, path))]));
  for (const path of own.filter(isPage).flatMap(linkedFiles).filter(isPage)) {
    if (!places.has(path))
      places.set(path, join(target, 'docs', 'repository', relative(root, path)));
  }
  copyPages(places);
  writeFileSync(join(target, 'docs', 'api.md'), `\n${apiReference(client)}`, { flag: 'a' });
}
