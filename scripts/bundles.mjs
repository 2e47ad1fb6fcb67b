// What the bundles of the daemon and of the tools have in common.
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';

export const slashed = (path) => path.replaceAll('\\', '/');

/** The ways in which our modules name other code, apart from imports. */
export const RESOLVED = /createRequire\(import\.meta\.url\)\s*\.resolve\(\s*'([^']+)',?\s*\)/g;
export const REQUIRED = /createRequire\(import\.meta\.url\)\(\s*'([^']+)',?\s*\)/g;

/** V8 keeps the text of a module in memory, with two bytes for every character if one of them is not Latin-1. */
export const asAscii = (code) =>
  code.replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

/** Returns the licences of the third-party packages whose code is in the chunks. */
export function licencesOf(chunks, isThirdParty) {
  const paths = chunks
    .flatMap(({ moduleIds }) => moduleIds)
    .filter((path) => !path.startsWith('\0') && isThirdParty(path));
  const folders = new Set(
    paths.map((path) => /^.*\/node_modules\/(@[^/]+\/)?[^/]+/.exec(slashed(path))[0]),
  );
  const sections = [...folders].map((folder) => {
    const read = (file) => readFileSync(join(folder, file), 'utf8');
    const { name, version, license } = JSON.parse(read('package.json'));
    const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
    return [`## ${name} - ${version} (${license})`, ...files.map(read)].join('\n\n');
  });
  return sections.sort().join('\n\n');
}
