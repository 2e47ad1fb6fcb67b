// Like `kill-child.mjs`, but the backend uses its writer thread from the first write on.
import { SqliteBackend } from '../dist/index.js';
import { writeForEver } from '../dist/testing/index.js';

await writeForEver(await SqliteBackend.open(process.argv[2], { threadBytesMin: 0 }));
