/** The entry point of `npm run soak`. */
import '../support/run-sources.ts';

const { main } = await import('./command.js');
process.exitCode = await main(process.argv.slice(2));
