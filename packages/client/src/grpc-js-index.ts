/**
 * The transport that uses grpc-js. It has an entry point of its own, because loading grpc-js takes longer than many
 * programs run.
 */
export { grpcJsTransport } from './transport/grpc-js.js';
