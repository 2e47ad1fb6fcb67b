/** Goal: a new command changes the meaning of no abbreviation that a release accepted. */
import { pathText } from '@kv/cli';
import { expect, test } from 'vitest';
import { findKvctlCommand } from './find.js';

/** The commands whose abbreviations scripts may rely on. The bar follows the shortest abbreviation of each. */
const RELEASED = `al|arm au|th b|ackup ch|eck compa|ction compl|etion con|sole def|rag del| di|ff doc|tor do|wngrade
  el|ect en|dpoint env| ex|port f|eature g|et h|elp hi|story i|mport le|ase lo|ck log| ma|ke-mirror
  me|mber mo|ve-leader o|ptions pr|omote p|ut q|uota r|ole s|napshot to|p tr|ial t|xn un|do u|ser
  v|ersion w|atch`;

test.each(RELEASED.split(/\s+/))('%s keeps its abbreviations', (marked) => {
  const name = marked.replace('|', '');
  for (let length = marked.indexOf('|'); length <= name.length; length++)
    expect(pathText(findKvctlCommand([name.slice(0, length)]).path)).toBe(`etcdctl ${name}`);
});
