import { testsMaliciousNode } from '../../support/fuzz/malicious-node.js';

describe('a cluster with a malicious node', () => {
  testsMaliciousNode(600);
});
