/** The entry point of the full drill for `kvctl undo --namespace`. */
import '../../support/run-sources.ts';

const { main } = await import('./command.js');
await main(process.argv.slice(2));
