/** The test harness. It starts real processes and imports no product code. */
export * from './certificates.js';
export * from './client.js';
export * from './cluster.js';
export * from './commands.js';
export * from './credentials.js';
export * from './daemon-process.js';
export * from './directory.js';
export * from './eventually.js';
export * from './flags.js';
export * from './member.js';
export * from './needs.js';
export * from './peer-network.js';
export * from './ports.js';
export * from './programs.js';
export * from './small-disk.js';
export * from './users.js';
