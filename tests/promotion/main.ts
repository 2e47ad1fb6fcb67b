/** The entry point of the full drill with a follower of etcd. */
import '../support/run-sources.ts';

const { main } = await import('./command.js');
await main(process.argv.slice(2));
