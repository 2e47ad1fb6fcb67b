/** Goal: calls that cross to another thread keep the contract of transports. Method: the suite that every transport passes, with handlers at the other end of a link. */
import { MessageChannel } from 'node:worker_threads';
import { transportContract } from '../../testing/index.js';
import type { OpenTransport } from '../../testing/index.js';
import { Http2Transport } from '../http2-transport.js';
import { CallForwarder } from './call-forwarder.js';
import { CallReceiver } from './call-receiver.js';
import { describeServices } from './service-description.js';

const open: OpenTransport = (options) => {
  const { services, limits } = options;
  const { port1, port2 } = new MessageChannel();
  const receiver = new CallReceiver({
    ...options,
    port: port1,
    bufferedBytesPerCallMax: limits.bufferedBytesPerCallMax,
  });
  const described = describeServices(services);
  const forwarder = new CallForwarder({ port: port2, services: described, isTimed: false });
  const transport = new Http2Transport({
    ...options,
    services: forwarder.services,
    observe: forwarder.observe,
  });
  return {
    accept(socket) {
      transport.accept(socket);
    },
    async stop(graceMs) {
      await transport.stop(graceMs);
      forwarder.close();
      await receiver.ended;
    },
  };
};

transportContract('forwarded to another thread', open);
