// A node of Moleculer. Prints the number of members whenever it changes.
import { fromPeers } from '../peers/install.mjs';
import './block.mjs';

const { ServiceBroker } = fromPeers('moleculer');
const [nodeID, ...urls] = process.argv.slice(2);
const broker = new ServiceBroker({
  nodeID,
  logger: false,
  transporter: { type: 'TCP', options: { udpDiscovery: false, urls } },
});
const tell = () => console.log('members', broker.registry.getNodeList({ onlyAvailable: true }).length);
broker.localBus.on('$node.connected', tell);
broker.localBus.on('$node.disconnected', tell);
await broker.start();
tell();
