export { freePort, freePorts } from '../../scripts/free-port.js';
