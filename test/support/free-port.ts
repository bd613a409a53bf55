export { freePort, freePorts } from '../../scripts/free-port.mjs';
